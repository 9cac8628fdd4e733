import { isAtLeast, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type KubeClient, listRootCas, readRootCaPolicy } from '../../../pkg/kube/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import type { RootCaBundleReading, TargetMaterial } from '../../rotation/observation.ts';

/** The root CA bundle for the current stage. The issuing CA is first, for clients that read only one certificate. */
export function bundleOf({ status }: TalosOperation, material: TargetMaterial): readonly [Certificate, Certificate] {
  return isAtLeast(status.stage, 'Issuing') ? [material.new, material.old] : [material.old, material.new];
}

/** Compares each namespace's `kube-root-ca.crt` with the root CA bundle, and reads the admission policy guarding it. */
export async function readRootCaBundle(
  client: KubeClient,
  bundle: readonly Certificate[],
): Promise<RootCaBundleReading> {
  const [policy, roots] = await Promise.all([readRootCaPolicy(client), listRootCas(client)]);
  const expected = bundle.map(({ fingerprint }) => fingerprint);
  const since = new Map<string, number>();
  const missing: string[] = [];
  for (const { namespace, leaving, fingerprints, bundledAt = '' } of roots) {
    const at = Date.parse(bundledAt);
    if (!Number.isNaN(at) && expected.every((each) => fingerprints.includes(each))) since.set(namespace, at);
    if (!leaving && (!since.has(namespace) || fingerprints.join() !== expected.join())) missing.push(namespace);
  }
  const marked = roots.filter(({ bundledAt }) => bundledAt !== undefined).map(({ namespace }) => namespace);
  return { policy, missing, marked, since };
}
