import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { listBootstrapTokens } from '../../../pkg/kube/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { secretsOnNode } from '../../engine/leaks/held.ts';
import { isKnown } from '../../rotation/context.ts';
import { isExcluded } from '../../rotation/membership/participation.ts';
import { someNames } from '../../rotation/names.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { ClusterView } from '../cluster-view.ts';

/**
 * Why a rotation of the Kubernetes CA would cut off a kubelet. When the old CA is dropped, each kubelet requests a new
 * certificate with its bootstrap token, and by then the rotation cannot be aborted. A cluster that cannot be read is
 * left to the gates.
 */
export async function deadBootstrapTokens(
  { session }: ClusterView,
  operation: TalosOperation,
  machines: readonly MachineObservation[],
): Promise<{ readonly message: string; readonly advice: string } | undefined> {
  const targets = targetsOfOperation(operation);
  const nodes = machines.filter(isKnown).filter((node) => !isExcluded(operation, node));
  const planes = nodes.filter(({ role }) => role === 'controlplane');
  if (!targets.includes('kubernetes') || targets.includes('bootstrap-token') || planes.length === 0) return undefined;
  const listed = await session.anyKube(planes, listBootstrapTokens).catch(() => undefined);
  if (listed === undefined) return undefined;
  const valid: readonly (string | undefined)[] = listed.map(
    ({ token }) => joinFingerprints({ bootstrapToken: token })['bootstrap-token'],
  );
  const held = await Promise.all(nodes.map((node) => secretsOnNode(session, node).catch(() => [])));
  const names = nodes
    .filter((_, index) =>
      held[index]?.some((each) => each.target === 'bootstrap-token' && !valid.includes(each.fingerprint)),
    )
    .map(({ name }) => name);
  if (names.length === 0) return undefined;
  return {
    message: `Kubernetes does not accept the bootstrap token of ${someNames(names)}, and a kubelet needs it to get a certificate from the new CA`,
    advice:
      'Repair any drift that the status reports. If there is none, first run: ichor cluster rotate --only bootstrap-token',
  };
}
