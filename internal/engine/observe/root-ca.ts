import { isAtLeast, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type KubeClient, listRootCas, readRootCaPolicy } from '../../../pkg/kube/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import { OLDEST_NAMESPACE } from '../../rotation/ca/stages/root-ca-published.ts';
import type { RootCaBundleReading, TargetMaterial } from '../../rotation/observation.ts';

/** The rotation's CAs that pods must get now. The issuing CA is first, for clients that read only one certificate. */
export function bundleOf(
  { status }: TalosOperation,
  material: TargetMaterial,
): readonly [Certificate, ...Certificate[]] {
  if (status.caRotation.rootCaWithdrawal?.startedAt !== undefined) return [material.new];
  return isAtLeast(status.stage, 'Issuing') ? [material.new, material.old] : [material.old, material.new];
}

/**
 * Compares each namespace's `kube-root-ca.crt` with the root CA bundle of a rotation, and reads the admission policy
 * guarding it. Only the rotation's two CAs count, in any order. Any other CA is the owner's.
 */
export async function readRootCaBundle(
  client: KubeClient,
  rotation?: { readonly operation: TalosOperation; readonly material: TargetMaterial },
): Promise<RootCaBundleReading> {
  const [policy, roots] = await Promise.all([readRootCaPolicy(client), listRootCas(client)]);
  const both = rotation ? [rotation.material.old, rotation.material.new] : [];
  const wanted = rotation ? bundleOf(rotation.operation, rotation.material) : both;
  const since = new Map<string, number>();
  for (const { namespace, fingerprints, bundledAt = '' } of roots) {
    const at = Date.parse(bundledAt);
    const isRight = both.every((each) => fingerprints.includes(each.fingerprint) === wanted.includes(each));
    if (isRight && !Number.isNaN(at)) since.set(namespace, at);
  }
  const staying = roots.filter(({ leaving }) => !leaving);
  const names = (some: typeof roots): string[] => some.map(({ namespace }) => namespace);
  return {
    policy,
    missing: names(staying.filter(({ namespace }) => !since.has(namespace))),
    marked: names(roots.filter(({ bundledAt }) => bundledAt !== undefined)),
    since,
    withOld: names(staying.filter(({ fingerprints }) => fingerprints.some((each) => each === both[0]?.fingerprint))),
    version: roots.find(({ namespace }) => namespace === OLDEST_NAMESPACE)?.version,
    contents: new Map(roots.map(({ namespace, certificates }) => [namespace, certificates])),
  };
}
