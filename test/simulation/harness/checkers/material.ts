import { CA_TARGETS, type CaTarget, targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import { prints } from '../../../../internal/simulator/material.ts';
import type { Mint } from '../../../../internal/simulator/mint.ts';
import type { Fingerprint } from '../../../../pkg/pki/index.ts';
import type { Moment } from '../run.ts';

/** Fingerprints of the old and the new CA of a target in this run. */
export interface OldAndNew {
  readonly old: Fingerprint;
  readonly new: Fingerprint;
}

/** The old and the new CA of a target. */
export function pairOf({ world: { mint } }: Moment, target: CaTarget): OldAndNew {
  const known = pairs.get(mint) ?? pairsOf(mint);
  pairs.set(mint, known);
  return known[target];
}

const pairs = new WeakMap<Mint, Readonly<Record<CaTarget, OldAndNew>>>();

function pairsOf(mint: Mint): Readonly<Record<CaTarget, OldAndNew>> {
  const print = (target: CaTarget, generation: number) => mint.ca(target, generation).certificate.fingerprint;
  const entries = CA_TARGETS.map((target) => [target, { old: print(target, 0), new: print(target, 1) }]);
  return Object.fromEntries(entries) as Record<CaTarget, OldAndNew>;
}

/** The CAs that a node's resources list as accepted for a target. Undefined if the target does not apply to it. */
export function acceptedBy(machine: SimMachine, target: CaTarget): readonly Fingerprint[] | undefined {
  const { taken } = machine;
  switch (target) {
    case 'talos':
      return prints(taken.talos.accepted);
    case 'kubernetes':
      return prints(taken.kubelet);
    case 'kubernetes-aggregator':
      return taken.aggregator === undefined ? undefined : prints(taken.aggregator.accepted);
    case 'etcd':
      return taken.etcd === undefined ? undefined : prints(taken.etcd.bundle);
  }
}

/** The issuer of the certificate that a node presents for a target. Undefined if it presents none. */
export function issuerOf(machine: SimMachine, target: CaTarget): Fingerprint | undefined {
  switch (target) {
    case 'talos':
      return machine.api.issuer;
    case 'kubernetes':
      return machine.taken.kubernetes?.issuing.fingerprint;
    case 'kubernetes-aggregator':
      return machine.taken.aggregator?.issuing.fingerprint;
    case 'etcd':
      return machine.plane?.etcdLeaf;
  }
}

const NOT_ON_WORKERS: readonly string[] = ['etcd', 'kubernetes-aggregator', 'etcd-encryption', 'service-account'];

/** The machines that a rotation must wait for. */
export function required({ world, latest }: Moment): readonly SimMachine[] {
  const sparesWorkers = targetsOfOperation(latest).every((target) => NOT_ON_WORKERS.includes(target));
  return (sparesWorkers ? world.planes() : world.machines()).filter(({ node }) => node !== undefined);
}
