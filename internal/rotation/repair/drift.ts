import { CA_TARGETS, type CaTarget, JOIN_TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { CUTS_OFF, HELD_CAS } from '../ca/targets/repair.ts';
import { isKnown, type KnownMachine } from '../context.ts';
import { JOIN_DESCRIPTORS } from '../join/targets.ts';
import { SIGNER } from '../keys/targets.ts';
import type { HeldSecret } from '../leaks.ts';
import { reportsEtcdCas } from '../reboot/need.ts';
import { type Drift, repairOf, type Seen } from './model.ts';

/** A revoked CA on a node. */
export interface RevokedCa {
  readonly target: CaTarget;
  readonly fingerprint: string;
  /** The node uses it in place of the bundle's CA, and does not just accept it as well. */
  readonly isInUse: boolean;
}

/** The retired and abandoned CAs that a node still has. */
export function revokedOn(seen: Seen, machine: KnownMachine): RevokedCa[] {
  const { revoked, current } = repairOf(seen);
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
export function usesRevoked(seen: Seen, machine: KnownMachine, targets: readonly CaTarget[]): boolean {
  return revokedOn(seen, machine).some(({ target, isInUse }) => isInUse && targets.includes(target));
}

/**
 * Whether a node cannot become healthy before its repair. A kubelet keeps its certificate for as long as the worker
 * accepts that CA, and needs the current bootstrap token to request another.
 */
export function isCutOffByDrift(seen: Seen, machine: KnownMachine): boolean {
  if (usesRevoked(seen, machine, CUTS_OFF)) return true;
  if (machine.role !== 'worker' || !machine.node.known || machine.node.value?.ready === true) return false;
  const hasOldCa = revokedOn(seen, machine).some(({ target }) => CUTS_OFF.includes(target));
  return hasOldCa || staleOn(seen, machine, JOIN_TARGETS).some((target) => JOIN_DESCRIPTORS[target].restartsKubernetes);
}

/** Each revoked CA on each node, and each old service-account key that it still accepts. */
export function describeRevoked(seen: Seen): Drift[] {
  const { revoked, oldSigners } = repairOf(seen);
  return seen.observation.machines.filter(isKnown).flatMap((node) => {
    const drift = (target: Target, what: string, fingerprint: string): Drift => ({
      machine: node.name,
      target,
      line: `${node.name}, ${target}: ${what} ${fingerprint.slice(0, 16)}`,
    });
    return [
      ...revokedOn(seen, node).map(({ target, fingerprint, isInUse }) =>
        drift(target, `${isInUse ? 'uses' : 'still accepts'} the ${revoked.get(fingerprint)} CA`, fingerprint),
      ),
      ...(oldSigners?.get(node.name) ?? []).map((key) => drift(SIGNER, 'still accepts the old key', key)),
    ];
  });
}

/**
 * The secrets of the bundle that the cluster's list of leaked secrets cannot revoke. In a repair, the store's own
 * history must show that each node that differs is behind. A rotation upholds all: it starts from what the nodes use.
 */
export function upheldAmong(seen: Seen, bundle: readonly HeldSecret[]): readonly HeldSecret[] {
  if (seen.observation.repair === undefined) return bundle;
  const { earlier, secrets } = repairOf(seen);
  const drifted = [...describeRevoked(seen), ...secrets].map(({ target }) => target);
  const unproved: Target[] = secrets.filter(({ found }) => !earlier.has(found[0] ?? '')).map(({ target }) => target);
  return bundle.filter(({ target }) => drifted.includes(target) && !unproved.includes(target));
}

/**
 * The control planes whose running etcd may trust a revoked CA beside the current one. Where Talos restarts
 * etcd itself, the repaired config is enough.
 */
export function needingReboot(seen: Seen): KnownMachine[] {
  return seen.observation.machines.filter(isKnown).filter((machine) => {
    const { bootId, pki } = machine.talos.value;
    const trustsBoth =
      HELD_CAS.etcd(pki).includes(repairOf(seen).current.etcd) &&
      pki.etcdTrusted.some((ca) => repairOf(seen).revoked.has(ca));
    return (trustsBoth && !reportsEtcdCas(machine)) || repairOf(seen).record.rebootRequired.includes(bootId);
  });
}

/** Which of these keys or join secrets differ between a node's config and the bundle. */
export function staleOn<T extends Target>(seen: Seen, { name }: KnownMachine, targets: readonly T[]): T[] {
  const stale = repairOf(seen).secrets.filter(({ machine }) => machine === name);
  return targets.filter((target) => stale.some((each) => each.target === target));
}

/** Whether a control plane's etcd and kube-apiserver both work. */
export function servesEtcdAndApi({ talos, apiServer }: KnownMachine): boolean {
  const { etcd, etcdService } = talos.value;
  const hasLeader = etcd?.known === true && etcd.value.leaderId !== undefined;
  return hasLeader && etcdService?.healthy === true && apiServer?.known === true && apiServer.value.ready;
}
