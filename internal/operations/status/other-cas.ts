import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { someNames } from '../../rotation/names.ts';
import type { ClusterStatus } from './status.ts';

/**
 * One line for each CA that nodes trust beside the bundle's, as after a rotation by hand that stopped early. It is no
 * drift, because the owner may have added it on purpose. A rotation in progress has such CAs of its own.
 */
export function otherCaLines(status: ClusterStatus): string[] {
  if (status.operation ?? status.strandedRecords ?? status.unfinished) return [];
  return status.certificates.flatMap(({ name: target, fingerprint: own }) => {
    const trusts = (machine: ClusterStatus['machines'][number], ca: CaTarget): readonly string[] =>
      machine.standing[ca] === 'Foreign' ? [] : (machine.trusted[ca] ?? []);
    const others = new Set(status.machines.flatMap((each) => trusts(each, target)).filter((each) => each !== own));
    return [...others].map((fingerprint) => {
      const nodes = status.machines.filter((each) => trusts(each, target).includes(fingerprint));
      const found = `Also trusted by ${someNames(nodes.map(({ name }) => name))}: the ${target} CA ${shortFingerprint(fingerprint)}, which is not in the bundle.`;
      return `${found} If it is not needed, remove it from each node, starting with: talosctl edit machineconfig -n ${nodes[0]?.address}`;
    });
  });
}
