import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type Extracted, type ExtractOptions, encryptionOf } from '../../../pkg/bundle/index.ts';
import { isWithheld } from '../../../pkg/pki/index.ts';
import { readTalosconfigFile, selectContext, TalosconfigError, writeTalosconfig } from '../../../pkg/talos/index.ts';
import { beyondBundle } from '../../operations/import/beyond-bundle.ts';
import type { NewDirectory } from '../../operations/import/create-directory.ts';
import { renewedContext } from '../../operations/import/current-context.ts';
import type { Origin } from '../../operations/import/origin.ts';
import { bundleFromCluster, type VerifiedBundle, verifyBundle } from '../../operations/import/read-cluster.ts';
import { isUnfinished, readExport } from '../../store/read-export.ts';
import { defaultKubeconfigsOf } from '../access.ts';
import { openBundleInput, readBundleInput } from '../bundle-input.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list, text } from '../command.ts';
import { defaultTalosconfigOf, nameOf } from '../open-cluster.ts';

/** The bundle and talosconfig to import, read from the sources given on the command line. */
export interface ImportSource extends NewDirectory {
  /** The cluster's name and endpoint. With `--offline`, they come from the talosconfig context. */
  readonly cluster: VerifiedBundle['cluster'];
  readonly context: string;
  readonly loggingSecrets?: VerifiedBundle['loggingSecrets'];
  readonly lost?: VerifiedBundle['lost'];
}

/** Reads `--talosconfig`, `--context`, `--secrets`, `--identity` and `--offline`, and prints any warnings. */
export async function readImportSource(invocation: Invocation): Promise<ImportSource> {
  const { options, environment, output } = invocation;
  const secrets = text(options, 'secrets');
  if (secrets === undefined) refuseUnusedOptions(options);
  const named = text(options, 'talosconfig') ?? defaultTalosconfigOf(environment);
  const talosconfigPath = resolve(environment.workingDirectory, named);
  if (!existsSync(talosconfigPath)) {
    const cause = new TalosconfigError(talosconfigPath, 'does not exist', 'missing');
    throw new CliError(
      'directory',
      cause.message,
      "Pass the cluster's admin talosconfig with --talosconfig FILE. If you have only the secrets bundle, create one with talosctl gen config --with-secrets, and set its endpoints.",
      cause,
    );
  }
  const context = selectContext(await readTalosconfigFile(talosconfigPath), talosconfigPath, text(options, 'context'));
  const textOf = (selected: typeof context): string =>
    writeTalosconfig({ context: selected.name, contexts: { [selected.name]: selected } });
  // Without a usable talosconfig, a control plane's config is the only way in, even in the middle of a rotation.
  const needsConfig = isWithheld(context.credentials.certificate) && !flag(options, 'offline');
  const reading = { trust: context.trust, midRotation: needsConfig };
  const file = secrets === undefined ? undefined : await readSecrets(invocation, secrets, reading);
  const source = { talosconfig: textOf(context), talosconfigPath, context: context.name, origin: file?.origin };
  // An export of an unfinished rotation is not compared with the nodes, which match neither the old keys nor the new
  // ones. The resumed rotation checks every node.
  const isPending = file !== undefined && isUnfinished(await readExport(file.document));
  if (isPending)
    output.say(
      'note: this export holds an unfinished rotation. Stop the controller, then finish it with the same rotate command',
    );
  if (file !== undefined && (isPending || flag(options, 'offline'))) {
    const { document, config } = file;
    const { warnings = [], encryptionPatch } = config ? beyondBundle(config.expose(), document.bundle, file.path) : {};
    for (const warning of warnings) output.say(`note: ${warning}`);
    const renewed = await renewedContext(context, document, environment.clock.now());
    if (renewed)
      output.say(`note: ${talosconfigPath} predates this export's Talos CA, so its copy has new credentials`);
    return {
      ...source,
      ...(renewed && { talosconfig: textOf(renewed) }),
      document,
      encryptionPatch,
      cluster: { name: context.name, endpoint: context.endpoints.join(', ') },
    };
  }
  const kubeconfigs = [join(dirname(talosconfigPath), 'kubeconfig'), ...defaultKubeconfigsOf(environment)];
  const connections = await environment.connections();
  const target = { connections, context, talosconfigPath, kubeconfigs, name: nameOf(invocation) };
  const { warnings, ...verified } = await (file === undefined
    ? bundleFromCluster(target, environment.clock)
    : verifyBundle(file.document, target, environment.clock, needsConfig && file.isPlainConfig));
  for (const warning of warnings) output.say(`note: ${warning}`);
  return { ...source, ...verified };
}

/**
 * Rejects the options that have no effect without `--secrets`. An ignored `--identity` would let the user believe that
 * the imported bundle is encrypted.
 */
function refuseUnusedOptions(options: Invocation['options']): void {
  if (flag(options, 'offline')) {
    throw new CliError('usage', '--offline requires --secrets', 'Without it, the bundle is read from a control plane.');
  }
  if (text(options, 'identity') !== undefined) {
    throw new CliError('usage', '--identity requires --secrets', 'To encrypt the imported bundle, use --recipient.');
  }
}

async function readSecrets(
  invocation: Invocation,
  name: string,
  reading: Pick<ExtractOptions, 'trust' | 'midRotation'>,
): Promise<Extracted & { readonly origin: Origin; readonly path: string; readonly isPlainConfig: boolean }> {
  const { options } = invocation;
  const input = await readBundleInput(invocation, '--secrets', name);
  const { bytes, path, file } = input;
  const isEncrypted = encryptionOf(bytes, path) !== undefined;
  const isEncryptedAgain = list(options, 'recipient') !== undefined && isEncrypted;
  // With `--recipient`, an encrypted input and the files embedded in it are re-encrypted, which requires `--identity`.
  if (isEncryptedAgain && text(options, 'identity') === undefined) {
    throw new CliError(
      'usage',
      `${path} is already encrypted`,
      'Omit --recipient to keep its recipients, or add --identity to encrypt it again. Nothing was written.',
    );
  }
  const extracted = await openBundleInput(invocation, input, reading);
  // Do not record a `/dev/fd/` path from process substitution as the origin: it is gone after this command.
  const origin = { ...extracted.source, path: file?.startsWith('/dev/fd/') ? undefined : file };
  return { ...extracted, path, origin, isPlainConfig: extracted.config !== undefined && !isEncrypted };
}
