import type { KeyRotationStatus } from '../../../api/v1alpha1/index.ts';
import { cipherLabel, type EncryptionLayout, layoutDigest } from '../../../pkg/machineconfig/index.ts';
import { type Note, notes } from '../notes.ts';
import type { OwnerStep } from '../owner-steps/step.ts';
import { isPreSecretboxKey, PATCH_CONTRACT, SECRETBOX_CONTRACT } from './contract.ts';
import { writerFor } from './resources.ts';

/**
 * How a rotation changes the encryption config. The user's tool for generating machine configs must match the result.
 */
export interface LayoutChange {
  readonly before: EncryptionLayout;
  readonly final: EncryptionLayout;
  readonly needsPatch: boolean;
}

/** What a plan says about the configs that are generated after the rotation. */
export function generatorNotes({ before, final, needsPatch }: LayoutChange): Note[] {
  if (layoutDigest(before) === layoutDigest(final)) return [];
  const [from, to] = [writerFor(before, 'secrets'), writerFor(final, 'secrets')];
  const renames = before.flatMap(({ resources, ciphers: [old] }, index) => {
    const next = final[index]?.ciphers[0];
    if (old === undefined || next === undefined || old.provider === 'identity') return [];
    return cipherLabel(old) === cipherLabel(next)
      ? []
      : `${resources.join(', ')} will no longer use ${cipherLabel(old)}`;
  });
  const isSameShape = shapeOf(before) === shapeOf(final);
  return [
    ...notes(
      'risk',
      renames.length > 0 &&
        `The key's name or provider changes: ${renames.join('; ')}. Afterwards, a config that has the new key under the old name cannot read the stored objects.`,
      needsPatch &&
        !isSameShape && [
          'A config generated from the bundle alone will not be able to read the stored objects. Ichor writes encryption-patch.yaml; every control plane config that you generate must match it.',
          `The patch needs talosctl gen config ${PATCH_CONTRACT}.`,
        ],
      !needsPatch &&
        isPreSecretboxKey(from) &&
        !isPreSecretboxKey(to) && [
          'The new key is a secretbox key. A config generated for Talos 1.2 or older would have no encryption key, so raise the Talos version that you generate configs for to 1.3 or later.',
          `Use talosctl gen config ${SECRETBOX_CONTRACT}.`,
        ],
    ),
    ...notes(
      'check',
      needsPatch &&
        isSameShape &&
        `The new key keeps the name ${cipherLabel(to)}. If a patch of yours holds the key, keep the patch and update the key's secret in it after the rotation.`,
      isPreSecretboxKey(to) && [
        'The new key is an aescbc key, like the old one. Kubernetes rates aescbc as weak.',
        'To move to secretbox, add --provider secretbox.',
      ],
    ),
  ];
}

function shapeOf(layout: EncryptionLayout): string {
  return JSON.stringify(layout.map(({ resources, ciphers }) => [resources, ciphers.map(cipherLabel)]));
}

/**
 * What the user must change, after a rotation, in the tool that generates their machine configs. It never advises
 * removing a patch, because the new encryption config may need it.
 */
export function generatorSteps({ needsPatch, history, resources = ['secrets'] }: KeyRotationStatus): OwnerStep[] {
  const { from, to } = history[0] ?? {};
  if (to === undefined) return [];
  const label = cipherLabel(to);
  const isRenamed = from !== undefined && from.provider !== 'identity' && cipherLabel(from) !== label;
  const field = `${!needsPatch && isPreSecretboxKey(to) ? 'aescbc' : 'secretbox'}encryptionsecret`;
  const edit = isRenamed
    ? `replace ${cipherLabel(from)} with ${label}, whose secret is`
    : `set the secret of ${label} to`;
  const steps = [
    isRenamed &&
      `The key is now ${label}, not ${cipherLabel(from)}. Before you apply a generated config, check that it has the new name: under another name, the key reads nothing.`,
    to.provider !== 'kms' &&
      `If a patch of yours holds the encryption key, keep the patch. In it, ${edit} the new bundle's ${field}.`,
    needsPatch &&
      `Every control plane config that you generate must encrypt ${resources.join(', ')} with ${label}, as encryption-patch.yaml does. If your generator does not already do that, add this patch, in place of any earlier copy. It needs ${PATCH_CONTRACT}. For talhelper, copy it and write $$patch for $patch. It is in documents/, or in the Secret CLUSTER.document.encryption-patch-yaml.`,
    !needsPatch &&
      isRenamed &&
      isPreSecretboxKey(from) &&
      `Generate configs with ${SECRETBOX_CONTRACT}. For an older version, talosctl leaves the new key out.`,
  ];
  // With the same name and layout, only a patch that holds the key needs an edit. The search for stale copies finds it.
  const isGeneral = !(isRenamed || needsPatch);
  return steps.filter((step) => typeof step === 'string').map((text) => ({ text, isGeneral }));
}
