import { devNull } from 'node:os';
import { basename } from 'node:path';
import { type BundleDocument, openBundle } from '../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { decodeLossy, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import { IDENTITY_FILE } from '../../store/command-line.ts';
import { type EncryptionKind, encryptionKind, protectionOf } from '../../store/directory/last-export.ts';
import type { ClusterStore } from '../../store/index.ts';
import { ruleToAdd, sopsRuleOf } from '../stale/sops-rule.ts';
import { presentBytes } from './present.ts';
import type { Source } from './sources.ts';

/** `other` is a tool that Ichor cannot use, such as git-crypt, or a damaged age file. */
type Kind = EncryptionKind | 'other';

/** The file whose encryption a restored bundle gets, or why there is none and what the owner can do. */
export type Model = { readonly document: BundleDocument } | { readonly obstacle: string };

const NAMES: Readonly<Record<Kind, string>> = {
  plain: 'not encrypted',
  sops: 'encrypted with SOPS',
  age: 'encrypted for age recipients',
  passphrase: 'encrypted with a passphrase',
  other: 'encrypted',
};

/**
 * Chooses the encryption of a restored bundle, which never changes its kind. The recipients are the source's, because an
 * outdated bundle may name a leaked one. An export may be for a backup key instead, so the present bundle serves if it
 * is protected exactly as the exported one was.
 */
export async function modelFor(store: ClusterStore, { document, isExport }: Source): Promise<Model> {
  const { kept } = store;
  if (kept === undefined) return { document };
  const path = kept.bundlePath;
  const present = await store.readBundle().catch(() => undefined);
  const last = isExport ? await kept.lastExport() : undefined;
  if (last && present?.format === document.format && last.protection === (await protectionOf(present)))
    return { document: present };
  const offered = encryptionKind(await document.write(), document.path);
  const found = kindOf(await presentBytes(path), path);
  // A file that is missing or empty, or was decrypted, does not show how its owner keeps the bundle.
  const before = isExport ? (last?.kind ?? (basename(path).includes('.sops.') ? 'sops' : offered)) : offered;
  const wanted = found === 'plain' ? before : found;
  if (wanted === offered) return { document };
  if (wanted === 'plain') return { document: await openBundle(document.expose(), { path }) };
  const sopsConfig = present?.sopsConfig ?? document.sopsConfig;
  const rule = wanted === 'sops' ? await sopsRuleOf({ path, ...(sopsConfig && { sopsConfig }) }) : undefined;
  const steps =
    (rule && ruleToAdd(rule, document)) ??
    conversion({ from: document.path, offered }, { to: path, wanted, config: rule?.config });
  return {
    obstacle: `The current keys in ${document.path} are ${NAMES[offered]}, but the bundle must stay ${NAMES[wanted]}. ${steps}`,
  };
}

function kindOf(bytes: Uint8Array, path: string): Kind {
  try {
    const kind = encryptionKind(bytes, path);
    return kind === 'plain' && recogniseEncrypted(decodeLossy(bytes)) ? 'other' : kind;
  } catch {
    return 'other';
  }
}

/** The command writes no plain file, and replaces the bundle only if the encryption succeeds. */
function conversion(
  { from, offered }: { readonly from: string; readonly offered: EncryptionKind },
  {
    to,
    wanted,
    config,
  }: { readonly to: string; readonly wanted: Exclude<Kind, 'plain'>; readonly config: string | undefined },
): string {
  const then = 'and run ichor cluster credentials afterwards';
  if (wanted === 'other') return `Encrypt that file in the same way, save it as the bundle, ${then}.`;
  const [source, bundle, draft] = [from, to, `${to}.new`].map(shellQuote);
  const encrypt = {
    sops: `sops --config ${shellQuote(config ?? devNull)} encrypt${config ? '' : ' --age AGE_PUBLIC_KEY'} --filename-override ${bundle}`,
    age: 'age --armor --recipients-file RECIPIENTS_FILE',
    passphrase: 'age --armor --passphrase',
  }[wanted];
  const pipeline = {
    plain: `${encrypt} ${source}`,
    sops: `sops decrypt --input-type yaml --output-type yaml ${source} | ${encrypt}`,
    age: `age --decrypt --identity ${IDENTITY_FILE} ${source} | ${encrypt}`,
    passphrase: `age --decrypt ${source} | ${encrypt}`,
  }[offered];
  const check = config ? `Check the recipients in ${config}, which may have gone back too. ` : '';
  return `${check}Encrypt that file as the bundle, ${then}:\n  ${pipeline} > ${draft} && mv ${draft} ${bundle}`;
}
