import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { HISTORY_REMAINS } from '../rotation/keys/purged.ts';
import { hasHandoff } from './status/progress.ts';

/** Something that the user must do after a rotation. */
export interface NextStep {
  readonly text: string;
  /** The words of the `ichor` command that does it. */
  readonly command?: string;
}

/** What is left to do after a completed rotation. With a controller, a merge could switch kubectl to another cluster. */
export function nextSteps(operation: TalosOperation, { merges }: { readonly merges: boolean }): NextStep[] {
  const { needsPatch, purgedAt, history } = operation.status.keyRotation ?? {};
  const oldKey =
    history?.[0]?.from?.provider === 'kms'
      ? 'the previous KMS key, which Ichor cannot save: keep it in the KMS'
      : 'the retired key, which the export includes';
  const encryption = [
    needsPatch
      ? 'Add encryption-patch.yaml to every control plane config that you generate, in place of any earlier encryption patch. It is in documents/, or in the Secret CLUSTER.document.encryption-patch-yaml.'
      : 'If you generate configs with a patch that sets encryption keys, remove it.',
    ...(purgedAt === undefined ? [HISTORY_REMAINS] : []),
    `Older snapshots need ${oldKey}.`,
  ];
  return [
    ...(merges && hasHandoff(operation)
      ? [{ text: 'Update talosctl and kubectl', command: 'cluster credentials --merge' }]
      : []),
    {
      text: 'Replace every copy of the bundle, and regenerate saved machine configs. An old config would restore the old secrets.',
    },
    { text: 'Back up the new bundle', command: 'cluster bundle-export --to FILE' },
    { text: 'Back up etcd', command: 'etcd backup now' },
    ...(needsPatch === undefined ? [] : encryption.map((text) => ({ text }))),
  ];
}
