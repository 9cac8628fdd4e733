import type { RotationPolicy, TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { EXPORT_RESOURCE, hidesExport } from '../../rotation/keys/export-wait.ts';
import { ruleFor, writerFor } from '../../rotation/keys/resources.ts';
import { openKubernetesStore } from '../../store/kubernetes/index.ts';
import { isBundleProblem } from '../bundle-problem.ts';
import { keyOf } from '../queue.ts';
import type { PolicyContext } from './context.ts';

/** Whether Ichor's resources are stored in this very cluster. Each replica reads each bundle once to find out. */
export async function isOwnCluster(context: PolicyContext, { metadata, status }: TalosCluster): Promise<boolean> {
  const store = openKubernetesStore(context.management, metadata);
  const version = `${metadata.uid} ${status?.bundleFingerprint}`;
  const known = context.compared.get(keyOf(metadata));
  if (store.isInside()) return true;
  if (known?.version === version) return known.isOwn;
  try {
    await store.readState();
    context.compared.set(keyOf(metadata), { version, isOwn: store.isInside() });
  } catch (error) {
    // No operation starts without a usable bundle.
    if (!isBundleProblem(error)) throw error;
  }
  return store.isInside();
}

/** Whether the policy may have Ichor generate an encryption key. Any other key also exists outside the cluster. */
export function generatesKey({ spec: { etcdEncryption: spec } }: RotationPolicy): boolean {
  return spec !== undefined && !spec.keySecretRef && !spec.deterministic && !spec.kms && spec.provider !== 'kms';
}

/**
 * Why a rotation of the encryption key of the controller's own cluster would wait for a person to export it. `missing`
 * says why the cluster has no working export, if so.
 */
export function exportProblem(
  policy: RotationPolicy,
  layout: EncryptionLayout,
  missing: string | undefined,
): string | undefined {
  const { provider, resources = [] } = policy.spec.etcdEncryption ?? {};
  if (provider === undefined && writerFor(layout, 'secrets').provider === 'kms') return undefined;
  const isHidden = hidesExport([layout]) || ruleFor([{ resources, ciphers: [] }], EXPORT_RESOURCE) !== undefined;
  const why = isHidden
    ? `its export would be encrypted with it. Leave ${EXPORT_RESOURCE} unencrypted, or rotate the key by hand`
    : missing;
  return why && `its encryption key is not rotated, because the controller stores that key in this cluster, and ${why}`;
}
