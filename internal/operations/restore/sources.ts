import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { secretsInBundle, secretsInReplacements } from '../../engine/leaks/held.ts';
import type { HeldSecret } from '../../rotation/leaks.ts';
import { type ClusterStore, StoreError } from '../../store/index.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { whyOutdated } from '../../store/outdated-bundle.ts';

/** An unexported copy or the last export, if it has secrets that the directory otherwise lacks. */
export interface Source {
  readonly document: BundleDocument;
  readonly isExport: boolean;
  /** The directory as it would be after the restore. It is only for reading. */
  readonly store: ClusterStore;
  /** Its secrets that are in neither the bundle nor a rotation record. */
  readonly missing: readonly HeldSecret[];
}

/** What a directory's bundle could be restored from. */
export interface Sources {
  readonly sources: readonly Source[];
  readonly problems: readonly Unreadable[];
}

/** A copy or the last export that cannot be read. */
export interface Unreadable {
  /** Says why, and what would let Ichor read it. */
  readonly text: string;
  /** Whether it is encrypted for an age identity, and none was given. */
  readonly needsIdentity: boolean;
}

const REPAIR_IT = 'Repair it, or put an intact copy there.';

/** What to do about a file that cannot be read, by the kind of the error. */
const WAYS_TO_READ: Readonly<Record<string, string>> = {
  missing: REPAIR_IT,
  malformed: REPAIR_IT,
  identity: 'Pass the age identity that opens it with --identity.',
  'wrong-key': 'Pass the age identity that opens it with --identity, or its passphrase in ICHOR_PASSPHRASE.',
  passphrase: 'Set ICHOR_PASSPHRASE to its passphrase.',
};

/** Finds the files with keys that the bundle has lost, and that no known rotation has replaced. Contacts no node. */
export async function readSources(directory: ClusterStore): Promise<Sources> {
  const { kept } = directory;
  const [sources, problems]: [Source[], Unreadable[]] = [[], []];
  if (kept === undefined) return { sources, problems };
  const copies = (await kept.copies()).filter(({ state }) => state === 'other-keys');
  const last = await kept.lastExport();
  for (const { path } of [...copies, ...(last?.isCovered === false ? [last] : [])]) {
    try {
      const store = kept.withBundle(path);
      const document = await store.readBundle();
      if (await whyOutdated(store)) continue;
      const present = await directory.readBundle().catch(() => undefined);
      const held = [
        ...(present ? secretsInBundle(present.bundle) : []),
        ...(await readKnowledge(store)).records.flatMap(({ secrets }) => secretsInReplacements(secrets)),
      ];
      const missing = secretsInBundle(document.bundle).filter((secret) => !isAmong(held, secret));
      if (missing.length > 0 || !present) sources.push({ document, store, missing, isExport: path === last?.path });
    } catch (error) {
      problems.push(unreadable(path, error));
    }
  }
  return { sources, problems };
}

function unreadable(path: string, error: unknown): Unreadable {
  const { kind = '' } = error as { readonly kind?: string };
  // A BundleError of this kind is about a value in the file.
  const isGone = error instanceof StoreError && kind === 'missing';
  const why = isGone ? 'it is no longer there' : messageOf(error).replace(`${path}: `, '');
  const way = isGone ? 'Put it back there.' : (WAYS_TO_READ[kind] ?? 'Make it readable.');
  const text = `The keys of a rotation were saved in ${path}, which cannot be read (${why}). ${way}`;
  return { text, needsIdentity: kind === 'identity' };
}

export function isAmong(held: readonly HeldSecret[], { target, fingerprint, certificate }: HeldSecret): boolean {
  return held.some(
    (each) => each.target === target && each.fingerprint === fingerprint && each.certificate === certificate,
  );
}
