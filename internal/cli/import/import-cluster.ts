import { join, resolve } from 'node:path';
import { sourceHint } from '../../../api/v1alpha1/index.ts';
import { BundleError } from '../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { checkNoBundle, createClusterDirectory } from '../../operations/import/create-directory.ts';
import { replacingStep } from '../../store/lost-rotation.ts';
import { readExport } from '../../store/read-export.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, list, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { warningsField } from '../readers.ts';
import { betterSourceWarnings } from './better-source.ts';
import { type ImportSource, readImportSource } from './read-source.ts';

/** `ichor cluster import` */
export async function importCluster(invocation: Invocation): Promise<ExitName> {
  const { argument, options, environment, output } = invocation;
  const named = text(options, 'dir') ?? argument;
  // The working directory is not a default: a cluster's keys should not land there by accident.
  if (named === undefined)
    throw new CliError('usage', 'no directory specified', 'Pass --dir DIRECTORY or a cluster NAME.');
  const directory = resolve(environment.workingDirectory, named);
  checkNoBundle(directory);
  const source = await readImportSource(invocation);
  const { cluster, context, talosconfigPath, origin, lost } = source;
  const next = lost && [...replacingStep(lost).args, '--dir', directory];
  const recipients = list(options, 'recipient') ?? (await ownRecipientsIfNeeded(invocation, source));
  const { encrypted, fingerprint, certificates } = await createClusterDirectory(directory, { ...source, recipients });
  const warnings = await betterSourceWarnings(invocation, source, directory);
  await output.result(
    {
      directory,
      encrypted,
      fingerprint,
      certificates,
      cluster: cluster.name,
      endpoint: cluster.endpoint,
      context,
      ...warningsField(...warnings),
      ...(lost && { unfinished: { targets: lost.targets, args: next } }),
    },
    [
      `Imported cluster ${cluster.name} (${cluster.endpoint}) into ${directory}`,
      `Used context "${context}" of ${talosconfigPath}`,
      ...certificates.map((each) => `  ${each.name}: ${shortFingerprint(each.fingerprint)}`),
      ...(encrypted ? [] : [`${join(directory, 'secrets.yaml')} is NOT encrypted: it holds every key of the cluster`]),
      origin === undefined
        ? `The bundle was read from a control plane. Back it up${source.encryptionPatch === undefined ? '' : ', together with documents/'}.`
        : `A rotation updates this copy only, not ${origin.path ?? 'its source'}.`,
      ...warnings.map((warning) => `warning: ${warning}`),
      ...(next === undefined
        ? []
        : [
            '',
            'The nodes are in the middle of a rotation. If its directory or bundle Secret still exists, finish it there.',
            'Otherwise, start it again once the cluster is healthy. That also removes what the first attempt left on the nodes:',
            `  ichor ${next.map(shellQuote).join(' ')}`,
            ...sourceHint(lost?.to),
            'Until then, pass every machine config from this bundle through ichor operation join-config.',
          ]),
    ].join('\n'),
  );
  return 'ok';
}

/**
 * The records of an unfinished rotation must become files of their own, and an age file does not list the recipients to
 * encrypt them for. If the export has others, the directory is encrypted for the user's identity alone.
 */
async function ownRecipientsIfNeeded(
  { output }: Invocation,
  { document }: ImportSource,
): Promise<string[] | undefined> {
  if (document.encryption !== 'age' || (await readExport(document)).rotation.size === 0) return undefined;
  try {
    await document.seal(new Uint8Array(1), document.path);
    return undefined;
  } catch (error) {
    if (!(error instanceof BundleError) || error.kind !== 'unsupported') throw error;
    const own = document.readers?.filter((each) => each.startsWith('age1'));
    output.say(
      `note: the directory is encrypted only for ${own?.join(', ')}. To name every recipient, import with --recipient`,
    );
    return own;
  }
}
