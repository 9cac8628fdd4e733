import { join } from 'node:path';
import { z } from 'zod';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { OUTCOME_STATUS_FIELDS } from '../../../api/v1alpha1/workload-outcomes.ts';
import { ensureDirectory, replaceFile, type WriteMeans } from '../files/atomic-file.ts';

/** The folder in `operations/` for outcomes that were judged after the rotation's command ended. It may be deleted. */
const LATER_OUTCOMES = '.outcomes';

/** The outcomes apply to one version of one operation. */
const LaterOutcomes = z.object({ uid: z.string(), resourceVersion: z.string(), ...OUTCOME_STATUS_FIELDS });

type Operations = WriteMeans & { readonly directory: string };

/** Stores the outcomes of an operation's workloads outside its file, which git may track. Needs no lock. */
export async function writeLaterOutcomes(at: Operations, { metadata, status }: TalosOperation): Promise<void> {
  const folder = join(at.directory, LATER_OUTCOMES);
  await ensureDirectory(at.files, folder);
  // The folder ignores itself, so this also holds in a repository that is created later.
  const rules = join(folder, '.gitignore');
  if ((await at.files.facts(rules)) === undefined) await replaceFile(at, rules, Buffer.from('*\n'));
  const later = LaterOutcomes.parse({ ...status.caRotation, ...metadata });
  await replaceFile(at, join(folder, `${metadata.name}.json`), Buffer.from(JSON.stringify(later)));
}

/** A stored operation with its later outcomes. A missing, damaged or outdated file is ignored. */
export async function withLaterOutcomes(at: Operations, operation: TalosOperation): Promise<TalosOperation> {
  const { metadata, status } = operation;
  if (status.stage !== 'Done') return operation;
  try {
    const bytes = await at.files.read(join(at.directory, LATER_OUTCOMES, `${metadata.name}.json`));
    if (bytes === undefined) return operation;
    const { uid, resourceVersion, ...outcomes } = LaterOutcomes.parse(JSON.parse(Buffer.from(bytes).toString()));
    if (uid !== metadata.uid || resourceVersion !== metadata.resourceVersion) return operation;
    return { ...operation, status: { ...status, caRotation: { ...status.caRotation, ...outcomes } } };
  } catch {
    return operation;
  }
}
