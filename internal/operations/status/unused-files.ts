import type { Finding, NextStep } from '../../../api/v1alpha1/index.ts';
import { fix } from '../../rotation/remedies/remedy.ts';
import { lossWithout } from '../../store/dispensable-documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readSetAsideFiles, type SetAsideFile } from '../../store/set-aside.ts';

/** The advice for each kind of file, most urgent first. Any of these files may hold the only copy of a key. */
const STEPS: readonly (readonly [SetAsideFile['state'], string])[] = [
  ['intact', 'Run ichor config apply with the same keys, which takes each such file back.'],
  [
    'locked',
    'With both the earlier and the current key, ichor config apply encrypts each such file again and takes it back. If the earlier key is gone, move the files to your backups, and continue without what they hold.',
  ],
  ['unusable', 'Move each such file to your backups, because it may hold keys.'],
];

/** The findings and the step for a directory's files that were set aside, or that none of the user's keys opens. */
export async function readUnusedFiles(
  store: ClusterStore,
): Promise<{ readonly findings: readonly Finding[]; readonly step: NextStep | undefined }> {
  if (store.directory === undefined) return { findings: [], step: undefined };
  const locked = (await store.lockedDocuments?.()) ?? [];
  const files = [
    ...(await readSetAsideFiles(store, (await store.readBundle()).bundle)),
    ...locked.map((name): SetAsideFile => ({ name, original: name, state: 'locked' })),
  ];
  const [, advice] = STEPS.find(([state]) => files.some((file) => file.state === state)) ?? [];
  return {
    findings: files.map((file) => ({ kind: 'Unreadable', message: problemOf(file) })),
    step: advice === undefined ? undefined : fix(advice),
  };
}

function problemOf({ name, original, state }: SetAsideFile): string {
  if (state === 'unusable') return `documents/${name} is a damaged or leftover file`;
  const file = `documents/${name}, which holds ${lossWithout(original)}`;
  return state === 'locked' ? `none of your keys opens ${file}` : `Ichor has set aside the intact ${file}`;
}
