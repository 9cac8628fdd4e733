import { CA_TARGETS, type CaTarget } from '../../../api/v1alpha1/index.ts';
import { HELD_CAS, READ_AT_START } from '../ca/targets/repair.ts';
import { isKnown, type KnownMachine } from '../context.ts';
import type { RepairInput } from './model.ts';

/** A revoked CA on a node. */
export interface RevokedCa {
  readonly target: CaTarget;
  readonly fingerprint: string;
  /** The node uses it in place of the bundle's CA, and does not just accept it as well. */
  readonly isInUse: boolean;
}

/** The retired and abandoned CAs that a node still has. */
export function revokedOn({ revoked, current }: RepairInput, machine: KnownMachine): RevokedCa[] {
  return CA_TARGETS.flatMap((target) => {
    const held = HELD_CAS[target](machine.talos.value.pki);
    return [...revoked.keys()]
      .filter((fingerprint) => held.includes(fingerprint))
      .map((fingerprint) => ({
        target,
        fingerprint,
        isInUse: fingerprint === held[0] || !held.includes(current[target]),
      }));
  });
}

/** Whether a node uses a revoked CA for one of these targets. */
export function usesRevoked(input: RepairInput, machine: KnownMachine, targets: readonly CaTarget[]): boolean {
  return revokedOn(input, machine).some(({ target, isInUse }) => isInUse && targets.includes(target));
}

/** One line for each revoked CA on each node. */
export function describeRevoked(input: RepairInput): string[] {
  return input.observation.machines
    .filter(isKnown)
    .flatMap((machine) =>
      revokedOn(input, machine).map(
        ({ target, fingerprint, isInUse }) =>
          `${machine.name}, ${target}: ${isInUse ? 'uses' : 'still accepts'} the ${input.revoked.get(fingerprint)} CA ${fingerprint.slice(0, 16)}`,
      ),
    );
}

/** The control planes whose running etcd may trust a revoked CA beside the current one. */
export function needingReboot(input: RepairInput): KnownMachine[] {
  return input.observation.machines.filter(isKnown).filter((machine) => {
    const { bootId, pki } = machine.talos.value;
    const trustsBoth =
      HELD_CAS.etcd(pki).includes(input.current.etcd) && pki.etcdTrusted.some((ca) => input.revoked.has(ca));
    return trustsBoth || input.record.rebootRequired.includes(bootId);
  });
}

/** Why the cluster cannot safely be brought back to the bundle, if there is a reason. */
export function whyUnrepairable(input: RepairInput): string | undefined {
  const outdated = CA_TARGETS.find((target) => input.revoked.get(input.current[target]) === 'retired');
  if (outdated !== undefined) return `the bundle's own ${outdated} CA is retired. Restore the current bundle`;
  for (const machine of input.observation.machines.filter(isKnown)) {
    const { standing, pki, bootId } = machine.talos.value;
    if (input.record.sent[bootId] !== undefined) continue;
    const explained = revokedOn(input, machine).map(({ target }) => target);
    const unknown = CA_TARGETS.find((target) => {
      const [issuing = input.current[target]] = HELD_CAS[target](pki);
      if (issuing !== input.current[target] && !input.revoked.has(issuing)) return true;
      return standing[target].stage === 'Foreign' && !explained.includes(target);
    });
    if (unknown !== undefined) {
      return `the ${unknown} CA of ${machine.name} is neither the bundle's nor a retired one. Check that the bundle is current`;
    }
    if (holdsRevokedQuorum(input, machine)) {
      return `etcd on ${machine.name} has a working quorum on a revoked CA. Import the cluster into a new directory and rotate again`;
    }
  }
  return undefined;
}

/**
 * A member that a revoked CA has cut off sees no leader. If one does, and the members on the current CA are no majority,
 * a direct swap would break the quorum that it belongs to.
 */
function holdsRevokedQuorum(input: RepairInput, machine: KnownMachine): boolean {
  const { etcd } = machine.talos.value;
  if (!usesRevoked(input, machine, READ_AT_START) || etcd?.known !== true || etcd.value.leaderId === undefined)
    return false;
  const onCurrent = input.observation.machines
    .filter(isKnown)
    .filter(({ talos }) => talos.value.pki.etcdTrusted[0] === input.current.etcd);
  // Without a list of Nodes, two endpoints may be the same machine.
  return new Set(onCurrent.map(({ talos }) => talos.value.bootId)).size * 2 <= etcd.value.members.length;
}
