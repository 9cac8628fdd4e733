import {
  CA_TARGETS,
  CLAUSES,
  isCaTarget,
  JOIN_TARGETS,
  KEY_TARGETS,
  type Target,
} from '../../../api/v1alpha1/index.ts';
import { HELD_CAS, READ_AT_START } from '../ca/targets/repair.ts';
import { type Context, isKnown, type KnownMachine } from '../context.ts';
import { type Delivery, deliveryTo } from '../join/targets.ts';
import { changesEncryption } from '../keys/targets.ts';
import { isAmong } from '../membership/approvals.ts';
import { someNames } from '../names.ts';
import type { MachineObservation } from '../observation.ts';
import { AFTER_TALOSCTL } from '../remedies/remedy.ts';
import { revokedOn, servesEtcdAndApi, usesRevoked } from './drift.ts';
import { repairOf, type Seen, secretDriftsOf } from './model.ts';
import { isRecentlyApplied } from './restore.ts';

/** Why a repair must not start, and what to do instead. */
export interface Objection {
  readonly problem: string;
  readonly advice: string;
}

/** The first objection to a repair, as one text. */
export function objectionText(context: Context, find = secretObjection): string | undefined {
  const objection = find(context);
  return whyUnrepairable(context) ?? (objection && `${objection.problem}. ${objection.advice}`);
}

/** Why the cluster cannot safely be brought back to the bundle, if there is a reason. */
export function whyUnrepairable(context: Context): string | undefined {
  const { current, revoked, replaced = [] } = repairOf(context);
  const isDue = (target: Target): boolean =>
    isCaTarget(target)
      ? context.observation.machines
          .filter(isKnown)
          .some(({ talos }) => talos.value.standing[target].stage === 'Foreign')
      : secretDriftsOf(context).some((each) => each.target === target);
  const outdated = replaced.find(isDue);
  if (outdated !== undefined)
    return `a rotation has replaced the bundle's own ${outdated}. Restore the current bundle. If it is lost, rotate ${outdated} again, and exclude the workers that differ`;
  for (const machine of context.observation.machines.filter(isKnown)) {
    const { standing, pki } = machine.talos.value;
    if (isRecentlyApplied(context, machine)) continue;
    const explained = revokedOn(context, machine).map(({ target }) => target);
    const unknown = CA_TARGETS.find((target) => {
      const [issuing = current[target]] = HELD_CAS[target](pki);
      const isRotated = issuing === context.observation.store.material?.[target]?.new.fingerprint;
      if (issuing !== current[target] && !isRotated && !revoked.has(issuing)) return true;
      return standing[target].stage === 'Foreign' && !explained.includes(target);
    });
    if (unknown !== undefined) {
      // A node between two CAs may need both, and a generated config has only one.
      const between = HELD_CAS[unknown](pki).includes(current[unknown]) ? `${AFTER_TALOSCTL} Otherwise: ` : '';
      return `the ${unknown} CA of ${machine.name} is neither the bundle's nor a retired one. ${between}${byHand(machine.name, machine.address)}`;
    }
    if (holdsRevokedQuorum(context, machine)) {
      const lacksKey = secretDriftsOf(context).some(
        (each) => each.machine === machine.name && changesEncryption([each.target]),
      );
      const advice = lacksKey
        ? `An import would lack the bundle's encryption key. ${byHand(machine.name, machine.address)}. etcd stops until most members have such a config`
        : 'Import the cluster into a new directory and rotate again';
      return `etcd on ${machine.name} has a working quorum on a revoked CA. ${advice}`;
    }
  }
  return undefined;
}

/**
 * Whether a node is part of an etcd quorum on a revoked CA. That is so if it sees a leader while the members on the
 * current CA are not a majority. Swapping its CA directly would break that quorum.
 */
function holdsRevokedQuorum(context: Context, machine: KnownMachine): boolean {
  const { etcd } = machine.talos.value;
  if (!usesRevoked(context, machine, READ_AT_START) || etcd?.known !== true || etcd.value.leaderId === undefined)
    return false;
  const onCurrent = context.observation.machines
    .filter(isKnown)
    .filter(({ talos }) => talos.value.pki.etcdTrusted[0] === repairOf(context).current.etcd);
  // Count distinct boot IDs, because without a list of Nodes two endpoints may be the same machine.
  return new Set(onCurrent.map(({ talos }) => talos.value.bootId)).size * 2 <= etcd.value.members.length;
}

/** Why the keys and join secrets that have drifted must not be restored, if there is a reason. */
export function secretObjection(seen: Seen): Objection | undefined {
  const { machines } = seen.observation;
  const { earlier } = repairOf(seen);
  const secrets = secretDriftsOf(seen);
  const planes = machines.filter(({ role }) => role === 'controlplane');
  const key = keyObjection(seen);
  if (key !== undefined) return key;
  for (const target of JOIN_TARGETS) {
    const stale = secrets.filter((each) => each.target === target);
    if (stale.length === 0) continue;
    const isStale = ({ name }: MachineObservation): boolean => stale.some(({ machine }) => machine === name);
    const current = planes.filter(isKnown).filter((plane) => !isStale(plane));
    const isRetired = stale.every(({ found }) => earlier.has(found[0] ?? ''));
    if (current.length === 0 && !isRetired) {
      return refused(
        `no control plane has the bundle's ${target}, and the nodes' value is not an earlier one`,
        'The bundle may be the stale copy. Check that it is current.',
      );
    }
    const usesKubeSpan = stale.some(({ hasKubeSpan }) => hasKubeSpan);
    const needing = (how: Delivery): KnownMachine | undefined =>
      machines.filter(isKnown).find((node) => isStale(node) && deliveryTo(target, node, { usesKubeSpan }) === how);
    if (needing('mesh') !== undefined && current.length * 2 <= planes.length) {
      return refused(
        'restoring the cluster identity one node at a time would split the KubeSpan mesh and stop etcd',
        'Import the cluster into a new directory and rotate cluster-identity again.',
      );
    }
    const old = needing('reboot');
    if (old !== undefined) {
      return refused(
        `${old.name} runs Talos ${old.talos.value.version}, which needs a reboot to change machine.token`,
        `Apply a config generated from the current bundle with talosctl -n ${old.address} apply-config --file FILE, which reboots it.`,
      );
    }
  }
  return unknownValues(seen);
}

/**
 * Objects to overwriting a token, an identity or a signing key that the store's history does not show to be older. It
 * may be the newer one, so the user must name its node. An unknown CA or encryption key is never overwritten.
 */
export function unknownValues(seen: Seen): Objection | undefined {
  const { machines, operation } = seen.observation;
  const named = machines.filter((node) => isAmong(operation.spec.repair?.nodes, node)).map(({ name }) => name);
  const unknown = secretDriftsOf(seen).filter(
    ({ machine, target, found }) =>
      !changesEncryption([target]) &&
      !named.includes(machine) &&
      found.some((each) => !repairOf(seen).earlier.has(each)),
  );
  if (unknown.length === 0) return undefined;
  const names = [...new Set(unknown.map(({ machine }) => machine))];
  const targets = [...new Set(unknown.map(({ target }) => target))].join(', ');
  return refused(
    `the history does not show whether the ${targets} on ${someNames(names)} is older or newer than the bundle's`,
    `If the cluster was rotated from elsewhere, use that bundle: this one would bring an old secret back. If this bundle is current, run ichor config apply --approve-node ${names.join(',')}. To leave a worker as it is, ${CLAUSES.leaveWorker.cli}.`,
  );
}

/**
 * Why the keys that have drifted must not be restored, if there is a reason. A key is removed from a node only if no
 * data is lost, and another control plane shows that the bundle's key is in use.
 */
function keyObjection(seen: Seen): Objection | undefined {
  const { secrets, expendableKeys, withOldKeys = [] } = repairOf(seen);
  const planes = seen.observation.machines.filter(isKnown).filter(({ role }) => role === 'controlplane');
  for (const target of KEY_TARGETS) {
    const stale = secrets.filter((each) => each.target === target);
    const unknown = stale.find(
      ({ found }) => changesEncryption([target]) && !found.every((key) => expendableKeys.has(key)),
    );
    if (unknown !== undefined) {
      const problem = `${unknown.line}, and has one that is not a retired key of this cluster`;
      return refused(problem, `${byHand(unknown.machine)}.`);
    }
    // API servers that work with a retired key alone show that etcd was restored from a backup.
    if (changesEncryption([target]) && withOldKeys.length > 0 && planes.every(servesEtcdAndApi)) continue;
    if (stale.length > 0 && planes.every(({ name }) => stale.some(({ machine }) => machine === name))) {
      return refused(
        `no control plane has the bundle's ${target} key`,
        'Apply a config generated from the current bundle to one control plane with talosctl. If etcd was restored from an older backup, generate it with the patch from ichor etcd backup decrypt, and apply it to all of them.',
      );
    }
  }
  return undefined;
}

const byHand = (node: string, address: string = 'ADDRESS'): string =>
  `If the bundle is current, save the config of ${node}, and replace it with one generated from the bundle, with talosctl -n ${address} apply-config --file FILE. If that changes the etcd CA, also run talosctl -n ${address} reboot`;

function refused(problem: string, advice: string): Objection {
  return { problem, advice };
}
