import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type RenderOptions, setSigner } from '../../../pkg/machineconfig/index.ts';
import type { ServiceAccountKey } from '../../../pkg/pki/index.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import { planEncryption } from '../../rotation/keys/preflight.ts';
import { finalLayout, layoutAt, needsPatch, type Position } from '../../rotation/keys/route.ts';
import { signerStage, swapsSigner } from '../../rotation/keys/signer.ts';
import type { KeyMaterial } from '../../store/key-record.ts';
import { KEY_TOOLS, type KeyTools } from './tools.ts';

/**
 * Creates the keys of a rotation in memory, or only the encryption key if `signer` is given. The bundle gets the new
 * key as its secretbox key whatever the provider, because talosctl generates a working config from no other kind. Only
 * the aescbc key of Talos 1.2 and older is replaced in its own field.
 */
export async function createKeyMaterial(
  context: KeyContext,
  bundle: SecretsBundle,
  signer?: ServiceAccountKey,
  tools: KeyTools = KEY_TOOLS,
): Promise<KeyMaterial> {
  const {
    targets,
    observation: { supplied },
  } = context;
  const key = {
    ...tools.newKey(),
    ...(supplied?.known && { secret: supplied.value.secret }),
  };
  const encryption = targets.includes('etcd-encryption') ? planEncryption(context, key.secret) : undefined;
  const final = finalLayout(encryption?.route ?? []);
  const staysAescbc = needsPatch(final) && !needsPatch(final, hasOnlyAescbc(bundle));
  return {
    encryption,
    keys: {
      ...(encryption && { 'etcd-encryption': staysAescbc ? { ...key, provider: 'aescbc', name: 'key1' } : key }),
      ...(targets.includes('service-account') && {
        'service-account': signer ?? (await tools.newSigner(bundle.serviceAccount)),
      }),
    },
  };
}

/** Whether a bundle's only encryption key is in the aescbc field, as talosctl generated it for Talos 1.2 and older. */
export function hasOnlyAescbc(bundle: SecretsBundle): boolean {
  return bundle.aescbcEncryptionSecret !== undefined && bundle.secretboxEncryptionSecret === undefined;
}

/** The input for rendering a control plane's config during a key rotation. */
export interface KeyRendering extends RenderOptions {
  readonly context: KeyContext;
  readonly material: KeyMaterial;
  /** The bundle before the rotation. */
  readonly bundle: SecretsBundle;
}

/** Renders a control plane's config with the keys that it must have at the given step of the rotation. */
export function renderKeys(
  config: string,
  position: Position,
  { context, material, bundle, ...options }: KeyRendering,
  { renderLayout, renderStage }: KeyTools = KEY_TOOLS,
): string {
  const { encryption, keys } = material;
  const text =
    encryption === undefined
      ? config
      : renderLayout(config, layoutAt(encryption.route, position), options.where ?? 'the config');
  const [old, next] = [bundle.serviceAccount, keys['service-account']];
  if (next === undefined) return text;
  const target = 'service-account';
  const stage = signerStage(context, position);
  if (swapsSigner(context)) return setSigner(text, stage === 'Before' ? old : next, options);
  // A rollback is rendered as the last stage of the opposite rotation.
  return stage === 'Before'
    ? renderStage(text, [{ target, old: next, new: old }], 'Dropping', options)
    : renderStage(text, [{ target, old, new: next }], stage, options);
}
