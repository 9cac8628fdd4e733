import {
  CLAUSES,
  isRepair,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type Note, notes } from '../../rotation/notes.ts';
import { hasHandoff } from '../../rotation/owner-steps/before-switch.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { trackedInPlain } from '../../store/directory/tracked-keys.ts';
import { type TrackedFile, trackedProblem } from '../../store/directory/tracked-text.ts';
import { documentPath } from '../../store/files/document-files.ts';
import { credentialPath, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { hasLeakOnRecord } from '../leak-on-record.ts';
import { trackedSource } from '../source/file.ts';
import { waysOutOfGit } from '../tracked-advice.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

type Owner = Pick<Facts, 'store' | 'credentialDirectory'>;

/** The fields that SOPS rules often miss, by the only target that changes them. They match each layout of a bundle. */
const FIELDS: readonly (readonly [RegExp, Target])[] = [
  [/bootstrap_?token$/i, 'bootstrap-token'],
  [/encryption_?secret$/i, 'etcd-encryption'],
  [/cluster\.secret$/, 'cluster-identity'],
  [/trustdinfo\.token$/, 'talos-token'],
];

/**
 * Refuses a new rotation that would take a plain key from a file that git tracks, or put one there. After a leak, it also
 * refuses to write such a file at all, which may be how the old secrets leaked.
 */
export async function trackedKeysRefusal(
  facts: Facts,
  operation: TalosOperation,
  given?: SecretsBundle,
): Promise<Refusal | undefined> {
  const source = await trackedSource(facts.store, operation.spec, given);
  if (source !== undefined) {
    return {
      reason: 'SourceRefused',
      message: `${trackedProblem([source])}, so its secrets may have leaked${isLeakResponse(operation) ? ' too' : ''}`,
      first: [byHand(`Use new keys: ${CLAUSES.generatedKeys.cli}, or generate a bundle that git has never held.`)],
    };
  }
  const files = await trackedDestinations(facts, operation);
  if (files.length === 0) return undefined;
  const isRefused =
    files.some((file) => getsNewKey(file, operation)) || isLeakResponse(operation) || (await hasLeakOnRecord(facts));
  return isRefused ? refusalFor(facts, files) : undefined;
}

/** After a leak, refuses the replacement of an expired CA in a bundle that git tracks. */
export async function trackedBundleRefusal(facts: Facts): Promise<Refusal | undefined> {
  const files = await trackedInPlain([facts.store.kept?.bundlePath ?? []].flat());
  return files.length > 0 && (await hasLeakOnRecord(facts)) ? refusalFor(facts, files) : undefined;
}

function getsNewKey({ gaps }: TrackedFile, operation: TalosOperation): boolean {
  const targets = targetsOfOperation(operation);
  if (isRepair(operation.spec) || (keepsKey(operation.spec) && targets.length === 1)) return false;
  const changes = (field: string): boolean =>
    FIELDS.every(([pattern, target]) => !pattern.test(field) || targets.includes(target));
  return gaps?.fields.some(changes) ?? true;
}

async function refusalFor({ store }: Facts, files: readonly TrackedFile[]): Promise<Refusal> {
  const [best, ...others] = await waysOutOfGit(store, files, 'start again');
  return {
    reason: 'BundleUnavailable',
    message: `${trackedProblem(files)}, so the next commit could leak the new secrets`,
    first: [byHand(best), ...others.map(byHand)],
  };
}

/** What the plan of an ordinary rotation says of tracked files that do not stop it. */
export async function trackedKeysNotes(facts: Owner, operation: TalosOperation): Promise<Note[]> {
  if (isLeakResponse(operation)) return [];
  const files = await trackedDestinations(facts, operation);
  const sentence = (file: TrackedFile): string =>
    `${trackedProblem([file]).replace(/^git/, 'Git')}, so whoever reads the repository has those keys.`;
  return notes(
    'risk',
    ...files.map((file) => file.gitError === undefined && !getsNewKey(file, operation) && sentence(file)),
  );
}

async function trackedDestinations(
  { store, credentialDirectory }: Owner,
  operation: TalosOperation,
): Promise<TrackedFile[]> {
  const targets = targetsOfOperation(operation);
  const { directory, kept } = store;
  // The patch is encrypted like the bundle.
  const hasPlainPatch = directory && targets.includes('etcd-encryption') && !(await store.readBundle()).encrypted;
  const paths = [
    kept?.bundlePath,
    hasPlainPatch && documentPath(directory, ENCRYPTION_PATCH_DOCUMENT),
    // A hand-off gives both files a new key, whichever CA it is for.
    credentialDirectory && hasHandoff(operation) && credentialPath(credentialDirectory, 'talosconfig'),
    credentialDirectory && hasHandoff(operation) && credentialPath(credentialDirectory, 'kubeconfig'),
  ];
  return trackedInPlain(paths.flatMap((path) => path || []));
}
