import { join } from 'node:path';
import { BundleError, readersOf } from '../../../pkg/bundle/index.ts';
import { fromFileSystem, StoreError } from '../error.ts';
import { replaceFile } from '../files/atomic-file.ts';
import { type BundleFiles, isSealedAlike, previousNames, readBundleFile } from '../files/bundle-files.ts';
import { archiveSuffix } from '../files/settle-previous.ts';

const ARCHIVED = /^(secrets-(?:revoked-)?[0-9a-f]{12})\.(?:sops\.yaml|yaml\.age)$/;

/**
 * Encrypts the replaced bundles for the recipients of an encrypted bundle, because they hold every secret that has not
 * changed since. Each file is replaced in one step. Returns a warning for each that stays as it is.
 */
export async function resealReplacedBundles(at: BundleFiles, onChange: () => void): Promise<string[]> {
  const archive = join(at.directory, 'archive');
  const archived = (await at.files.list(archive)).filter((name) => ARCHIVED.test(name));
  const warnings: string[] = [];
  for (const name of [...(await previousNames(at)), ...archived]) {
    const bundle = await readBundleFile(at);
    if (!bundle.encrypted) break;
    const folder = archived.includes(name) ? archive : at.directory;
    try {
      await reseal(
        at,
        join(folder, name),
        join(folder, name.replace(ARCHIVED, `$1.${archiveSuffix(bundle)}`)),
        onChange,
      );
    } catch (error) {
      if (!(error instanceof BundleError || error instanceof StoreError)) throw error;
      const [cause] = error.message.split('\n');
      warnings.push(
        `${name} keeps its earlier recipients, and may hold current secrets (${cause}). Repeat this with the old and the new key, or move the file to a safe place`,
      );
    }
  }
  return warnings;
}

/** @param renamed the path that suits the bundle's kind of encryption */
async function reseal(at: BundleFiles, path: string, renamed: string, onChange: () => void): Promise<void> {
  const bytes = await at.files.read(path);
  // The archive of a plain bundle has the backup key as its passphrase, and so no recipients of its own.
  if (bytes === undefined || readersOf(bytes, path) === 'scrypt') return;
  if (!(await isSealedAlike(at, path))) {
    const kept = await at.open(bytes, { path, ...at.credentials });
    await replaceFile(at, path, await (await readBundleFile(at)).seal(kept.expose(), path, 'yaml'));
    onChange();
  }
  if ((await at.files.facts(renamed)) !== undefined) return;
  await at.files.rename(path, renamed).catch((cause: unknown) => {
    throw fromFileSystem(cause, path, { doing: 'rename it', outcome: 'not-done' });
  });
  onChange();
}
