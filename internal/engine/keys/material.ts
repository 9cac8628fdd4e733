import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type RenderOptions, renderLayout, renderStage } from '../../../pkg/machineconfig/index.ts';
import {
  createEncryptionKey,
  createServiceAccountKey,
  keyAlgorithm,
  type ServiceAccountKey,
} from '../../../pkg/pki/index.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import { SIGNER_STAGES } from '../../rotation/keys/position.ts';
import { planEncryption } from '../../rotation/keys/preflight.ts';
import { layoutAt, type Position, TALOS_KEY_NAME } from '../../rotation/keys/route.ts';
import type { KeyMaterial } from '../../store/key-record.ts';

/**
 * Creates the keys of a rotation in memory, or only the encryption key if `signer` is given. The bundle gets the new
 * key as its secretbox key whatever the provider: talosctl generates a working config from no other kind.
 */
export async function createKeyMaterial(
  context: KeyContext,
  bundle: SecretsBundle,
  signer?: ServiceAccountKey,
): Promise<KeyMaterial> {
  const {
    targets,
    observation: { supplied },
  } = context;
  const key = {
    ...createEncryptionKey('secretbox', TALOS_KEY_NAME),
    ...(supplied?.known && { secret: supplied.value.secret }),
  };
  const encryption = targets.includes('etcd-encryption') ? planEncryption(context, key.secret) : undefined;
  return {
    encryption,
    keys: {
      ...(encryption && { 'etcd-encryption': key }),
      ...(targets.includes('service-account') && {
        'service-account': signer ?? (await successorOf(bundle.serviceAccount)),
      }),
    },
  };
}

/** Keeps the algorithm, because an external verifier may support no other. */
function successorOf({ privateKey }: ServiceAccountKey): Promise<ServiceAccountKey> {
  const algorithm = keyAlgorithm(privateKey);
  const same = (['ecdsa-p256', 'ecdsa-p384', 'ecdsa-p521'] as const).find((each) => each === algorithm);
  return createServiceAccountKey({ algorithm: same ?? 'rsa-4096' });
}

/** What a control plane's config is rendered with. */
export interface KeyRendering extends RenderOptions {
  readonly material: KeyMaterial;
  /** The bundle before the rotation. */
  readonly bundle: SecretsBundle;
}

/** A control plane's config at a position of the rotation. */
export function renderKeys(config: string, position: Position, { material, bundle, ...options }: KeyRendering): string {
  const { encryption, keys } = material;
  const text =
    encryption === undefined
      ? config
      : renderLayout(config, layoutAt(encryption.route, position), options.where ?? 'the config');
  const [old, next] = [bundle.serviceAccount, keys['service-account']];
  if (next === undefined) return text;
  const target = 'service-account';
  const stage = SIGNER_STAGES[position];
  // Going back is the last stage of the opposite rotation.
  return stage === 'Before'
    ? renderStage(text, [{ target, old: next, new: old }], 'Dropping', options)
    : renderStage(text, [{ target, old, new: next }], stage, options);
}
