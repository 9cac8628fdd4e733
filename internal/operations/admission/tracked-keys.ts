import { CLAUSES, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { hasHandoff } from '../../rotation/owner-steps/before-switch.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { trackedInPlain, untrackAdvice } from '../../store/directory/tracked-keys.ts';
import { documentPath } from '../../store/files/document-files.ts';
import { credentialPath, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { hasLeakOnRecord } from '../leak-on-record.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

type Owner = Pick<Facts, 'store' | 'credentialDirectory'>;

/** After a leak, refuses a new rotation whose secrets git would hold in plain text, which may be how the old ones leaked. */
export async function trackedKeysRefusal(facts: Facts, operation: TalosOperation): Promise<Refusal | undefined> {
  const source = isLeakResponse(operation) ? await trackedSource(operation) : undefined;
  const files = await trackedDestinations(facts, operation);
  if (source === undefined && files.length === 0) return undefined;
  if (!isLeakResponse(operation) && !(await hasLeakOnRecord(facts))) return undefined;
  if (source !== undefined) {
    return {
      reason: 'SourceRefused',
      message: `git tracks ${source} in plain text, so its secrets may have leaked too`,
      first: [byHand(`Use new keys: ${CLAUSES.generatedKeys.cli}, or generate a bundle that git has never held.`)],
    };
  }
  return afterLeakRefusal(files);
}

/** As {@link trackedKeysRefusal}, for the replacement of an expired CA. */
export async function trackedBundleRefusal(facts: Facts): Promise<Refusal | undefined> {
  const files = await trackedInPlain([facts.store.kept?.bundlePath ?? []].flat());
  return files.length > 0 && (await hasLeakOnRecord(facts)) ? afterLeakRefusal(files) : undefined;
}

function afterLeakRefusal(files: readonly string[]): Refusal {
  return {
    reason: 'BundleUnavailable',
    message: `git tracks ${files.join(', ')} in plain text, so the next commit would leak the new secrets`,
    first: [byHand(untrackAdvice(files, 'start again'))],
  };
}

/** What an ordinary rotation says of tracked files. Without a leak it still starts: its owner chose to track them. */
export async function trackedKeysNotes(facts: Owner, operation: TalosOperation): Promise<Note[]> {
  if (isLeakResponse(operation)) return [];
  const source = await trackedSource(operation);
  const files = await trackedDestinations(facts, operation);
  return notes(
    'risk',
    ...files.map((path) => `Git tracks ${path} in plain text, so the next commit would hold the new keys.`),
    source !== undefined && `Git tracks ${source} in plain text, so whoever reads the repository has the new keys.`,
  );
}

async function trackedSource({ spec }: TalosOperation): Promise<string | undefined> {
  const path = spec.rotation?.to?.path;
  if (path === undefined) return undefined;
  // `FILE#NAME` selects one of the bundles in a file.
  return (await trackedInPlain([path, path.replace(/#[^#]*$/, '')]))[0];
}

async function trackedDestinations(
  { store, credentialDirectory }: Owner,
  operation: TalosOperation,
): Promise<string[]> {
  const targets = targetsOfOperation(operation);
  const { directory, kept } = store;
  const paths = [
    kept?.bundlePath,
    directory && targets.includes('etcd-encryption') && documentPath(directory, ENCRYPTION_PATCH_DOCUMENT),
    // A hand-off gives both files a new key, whichever CA it is for.
    credentialDirectory && hasHandoff(operation) && credentialPath(credentialDirectory, 'talosconfig'),
    credentialDirectory && hasHandoff(operation) && credentialPath(credentialDirectory, 'kubeconfig'),
  ];
  return trackedInPlain(paths.flatMap((path) => path || []));
}
