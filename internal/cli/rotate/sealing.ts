import { BundleError } from '../../../pkg/bundle/index.ts';
import { encryptAdvice } from '../../operations/tracked-advice.ts';
import { gapsInFile } from '../../store/directory/tracked-keys.ts';
import { gapsClause } from '../../store/directory/tracked-text.ts';
import type { EmbeddedStore } from '../../store/index.ts';
import { CliError } from '../cli-error.ts';
import { list, type OptionValues } from '../command.ts';

/**
 * Refuses `--recipient` unless the bundle is encrypted for public keys. Files beside the bundle are encrypted as it is,
 * so the option would be ignored, and the user would wrongly believe that the keys are encrypted for those recipients.
 * Errors: `usage`.
 */
export async function checkRecipients(options: OptionValues, store: Pick<EmbeddedStore, 'readBundle'>): Promise<void> {
  if (list(options, 'recipient') === undefined) return;
  const { path, encrypted, encryption, byPassphrase } = await store.readBundle();
  if (encryption === 'sops') {
    throw new CliError('usage', `${path} is encrypted with SOPS and keeps its own recipients`, 'Omit --recipient.');
  }
  if (encrypted && !byPassphrase) return;
  const how = encrypted ? 'encrypted with a passphrase' : 'plain';
  throw new CliError(
    'usage',
    `${path} is ${how}; --recipient applies only to a bundle that is encrypted for age recipients`,
    'Omit --recipient. To encrypt the bundle, replace it with the output of bundle-export --recipient while no rotation is in progress. Nothing was changed.',
  );
}

/**
 * Checks that a rotation's files can be encrypted for the recipients of secrets.yaml. It runs before anything is
 * stored, because a rotation that cannot store its keys cannot proceed. Errors: `refused`.
 */
export async function checkSealing(store: Pick<EmbeddedStore, 'readBundle'>): Promise<void> {
  const document = await store.readBundle();
  if (!document.encrypted || document.byPassphrase) return;
  try {
    await document.seal(Buffer.from('ichor'), 'rotation.yaml');
  } catch (error) {
    // An invalid recipient is reported as a usage error.
    if (!(error instanceof BundleError) || error.kind === 'recipient') throw error;
    if (document.encryption === 'sops') {
      const { path } = document;
      const gaps = await gapsInFile(path);
      const advice = gaps
        ? `Nothing was changed. Its ${gapsClause(gaps)}. ${await encryptAdvice(document, { path, gaps }, [], 'start again')}`
        : 'sops must be able to encrypt every key for every recipient. Nothing was changed.';
      throw new CliError('refused', error.message, advice, error);
    }
    throw new CliError(
      'refused',
      `cannot encrypt the new keys in the same way as the bundle: ${error.message}`,
      'List all recipients of secrets.yaml, including yourself: --recipient age1…,age1…. Nothing was changed.',
      error,
    );
  }
}
