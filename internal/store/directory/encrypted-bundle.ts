import { join } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import { decodeLossy, type EncryptedFile, encryptedProblem, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import type { StoreFileSystem } from '../files/file-system.ts';
import { isOwnFile } from '../files/layout.ts';

/** A bundle has 4 to 10 KB, or up to 32 KB with RSA or ML-DSA CAs. A talosconfig or a kubeconfig has about 2 KB. */
const BUNDLE_BYTES = { least: 3_500, most: 32_768 } as const;
const SEARCHED = { files: 500, bytes: 65_536 } as const;

/** The default name of an export, which is a backup and not the source of the bundle. */
export const EXPORT_NAME = /-export-\d{8}-\d{6}-[0-9a-f]{6}\./;

/** What an encrypted file probably holds. Where no field name is readable, its name and size must tell. */
export function likelyContent({ holds, size }: EncryptedFile, name: string): EncryptedFile['holds'] {
  if (EXPORT_NAME.test(name)) return undefined;
  if (size === undefined) return holds;
  const credential = (['talosconfig', 'kubeconfig'] as const).find((each) => name.includes(each));
  if (credential !== undefined) return credential;
  if (/control-?plane|worker/.test(name)) return 'machine config';
  return size >= BUNDLE_BYTES.least && size <= BUNDLE_BYTES.most ? 'bundle' : undefined;
}

/** For a directory without a bundle of a usual name: names an encrypted one in it, and says how to use that. */
export async function encryptedBundleAdvice(files: StoreFileSystem, directory: string): Promise<string | undefined> {
  const names = (await files.list(directory).catch(() => [])).sort();
  const found: (EncryptedFile & { readonly name: string })[] = [];
  for (const name of names.filter((each) => !isOwnFile(each)).slice(0, SEARCHED.files)) {
    const path = join(directory, name);
    const facts = await files.facts(path).catch(() => undefined);
    if (facts?.kind !== 'file' || facts.size > SEARCHED.bytes) continue;
    const file = recogniseEncrypted(decodeLossy((await files.read(path).catch(() => undefined)) ?? new Uint8Array()));
    if (file && likelyContent(file, name) === 'bundle') found.push({ ...file, name });
  }
  const file = found.find(({ holds }) => holds === 'bundle') ?? found[0];
  if (file === undefined) return undefined;
  const { name, tool, holds } = file;
  if (tool !== 'SOPS' && tool !== 'age') return `${name} ${encryptedProblem(file)}`;
  const path = (entry: string): string => shellQuote(join(directory, entry));
  // Import into a folder of its own: here, the owner's next decrypt would overwrite the secrets.yaml that Ichor keeps.
  const base = `ichor cluster import --secrets ${path(name)} --dir ${path('ichor')}`;
  const command = names.includes('talosconfig') ? `${base} --talosconfig ${path('talosconfig')}` : base;
  return `${name} ${holds ? 'is' : 'may be'} one, encrypted with ${tool}. To use it, run: ${command}`;
}
