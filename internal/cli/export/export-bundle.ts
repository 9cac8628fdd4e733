import { randomBytes } from 'node:crypto';
import { basename, join, resolve } from 'node:path';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { checkAdmitted } from '../../operations/admission/ways-out.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { OperationError } from '../../operations/error.ts';
import { clusterApiName, clusterApiSteps } from '../../operations/export/cluster-api.ts';
import { missingKeyNotes, outdatedWarning, warningsForTool } from '../../operations/export/completeness.ts';
import { backUpDirectory } from '../../operations/export/directory.ts';
import {
  type ExportedBundle,
  type ExportFormat,
  type ExportOptions,
  exportBundle,
  exportClusterApi,
} from '../../operations/export/export-bundle.ts';
import { ignoredExportNotes, writeDefaultExport, writeExport } from '../../operations/export/export-file.ts';
import { checkOverwrite, type EarlierExport } from '../../operations/export/overwrite.ts';
import type { RecoveryBundle } from '../../operations/export/recovery.ts';
import { backUpRegistered, whyRegisteredOutdated } from '../../operations/export/registered.ts';
import { terraformSteps } from '../../operations/export/terraform-steps.ts';
import type { StoreExport } from '../../operations/export/write-export.ts';
import { isPlainFileThere } from '../../operations/handoff/private-file.ts';
import { readOrigin } from '../../operations/import/origin.ts';
import { isRegistered, registeredWarning } from '../../operations/registration.ts';
import { terraformAddressOf } from '../../operations/stale/terraform-states.ts';
import { whyOutdated } from '../../store/outdated-bundle.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import type { DeletedCluster } from '../kubernetes/deleted-cluster.ts';
import { credentialsOf, nameOf, type OpenCluster } from '../open-cluster.ts';
import { type OpenedTarget, openTarget } from '../open-target.ts';
import { printLine, withNotesOn } from '../output.ts';
import { refuseOwnFile } from '../own-files.ts';
import { readerAdvice, warningsField } from '../readers.ts';
import { READERS, refuseOverwrite } from './refuse-overwrite.ts';

const FORMATS: Readonly<Record<string, ExportFormat>> = {
  talosctl: 'talosctl',
  terraform: 'talosctl',
  'terraform-json': 'terraform-json',
  'cluster-api': 'talosctl',
  'changed-fields': 'changed-fields',
};

/** The formats that can go to a pipe. */
const PIPED: readonly string[] = ['talosctl', 'terraform-json', 'changed-fields'];

/** `ichor cluster bundle-export` */
export async function runExport(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  checkOptions(invocation);
  await using cluster = await openSource(withCleanPipe(invocation));
  if (cluster.kind === 'directory') await checkName(invocation, cluster);
  const path = await destinationOf(invocation, cluster);
  const outdated = await (cluster.kind === 'directory'
    ? whyOutdated(cluster.store)
    : whyRegisteredOutdated(cluster.store));
  const earlier = await checkDestination(invocation, path, cluster, outdated !== undefined);
  const format = FORMATS[text(options, 'format') ?? ''] ?? 'original';
  const how = {
    path: path ?? 'standard output',
    format,
    recipients: list(options, 'recipient'),
    earlier: earlier?.document,
  };
  const { bundle, ...checked } = format === 'original' ? { warnings: [] } : await checkedForTool(invocation, cluster);
  // Check for missing keys before the export, because saving it may allow their Secrets to be deleted.
  const missing = format === 'original' ? await missingKeyNotes(cluster.store, cluster.kind === 'deleted') : [];
  const backup = format === 'original' ? await backUp(cluster, how) : undefined;
  const readers = backup?.warning ? [] : await readerWarnings(invocation, cluster, format);
  const warnings = [
    ...(outdated ? [backup?.warning ?? outdatedWarning(outdated)] : []),
    ...checked.warnings,
    ...readers,
  ];
  const { exported, steps } = backup
    ? { exported: backup, steps: [] }
    : await exportForTool(invocation, cluster, { ...how, bundle });
  const { encrypted, fingerprint, certificates, notes: usage = [] } = exported;
  await refuseOverwrite(invocation, cluster, earlier, exported);
  for (const warning of warnings) printLine(environment.stderr, `warning: ${warning}`);
  if (path === undefined) return writeToPipe(invocation, exported);
  const kept = (await earlier?.keepBeside(exported)) ?? [];
  await saveFile(invocation, path, exported, cluster);
  const saved = (await backup?.recordSaved(lastingKeys(invocation, exported))) ?? [];
  const notes = [...missing, ...kept, ...saved, ...usage];
  // An ignored export is the usual result, so the JSON has no warning for it.
  const asides = [...(await ignoredExportNotes(path, exported)), ...formatNotes(format)];
  for (const note of [...notes, ...asides]) output.say(`note: ${note}`);
  await output.result(
    {
      path,
      encrypted,
      fingerprint,
      certificates,
      ...(steps.length > 0 && { steps }),
      ...warningsField(...(await registrationWarnings(cluster)), ...warnings, ...notes),
    },
    [
      `Exported to ${path} (${encrypted ? 'encrypted' : 'NOT encrypted: it holds private keys'})`,
      `fingerprint ${shortFingerprint(fingerprint)}`,
      ...certificates.map((each) => `  ${each.name}: ${shortFingerprint(each.fingerprint)}`),
      ...(steps.length > 0 ? ['', ...steps] : []),
    ].join('\n'),
  );
  return 'ok';
}

function writeToPipe({ environment }: Invocation, { bytes, notes = [] }: ExportedBundle): ExitName {
  for (const note of notes) printLine(environment.stderr, `note: ${note}`);
  environment.stdout.write(Buffer.from(bytes).toString('utf8'));
  return 'ok';
}

/** An import of `terraform output -json` cannot tell whether the state has the resource, so the export says this. */
function formatNotes(format: ExportFormat): string[] {
  if (format !== 'terraform-json') return [];
  return ['if a talos_machine_secrets resource holds these secrets, use --format terraform instead'];
}

async function saveFile(
  invocation: Invocation,
  path: string,
  exported: ExportedBundle,
  { directory }: OpenedTarget | DeletedCluster,
): Promise<void> {
  if (invocation.options.to !== undefined) return writeExport(path, exported);
  await writeDefaultExport(path, exported, directory);
  warnIfPiped(invocation, path, exported.encrypted);
}

/** A pipe or a redirection gets only the message, which the user may take for the keys. */
function warnIfPiped({ environment, options, output }: Invocation, path: string, encrypted: boolean): void {
  if (environment.stdout.isTerminal || output.format !== 'text') return;
  const format = PIPED.find((each) => each === options.format) ?? 'talosctl';
  printLine(
    environment.stderr,
    `warning: the keys went to ${path}${encrypted ? '' : ' (NOT encrypted)'}, not to standard output. To name the file, use --to FILE. To pipe the keys, use --to - --format ${format}.`,
  );
}

/** The warning that opening a registered directory has printed, for the JSON. */
async function registrationWarnings(cluster: OpenedTarget | DeletedCluster): Promise<string[]> {
  return cluster.kind === 'directory' && isRegistered(cluster.directory)
    ? [await registeredWarning(cluster.directory)]
    : [];
}

/** Warns if an export that keeps the bundle's encryption opens with a key that the owner has meant to remove. */
async function readerWarnings(
  invocation: Invocation,
  cluster: OpenedTarget | DeletedCluster,
  format: ExportFormat,
): Promise<string[]> {
  if (cluster.kind !== 'directory' || format !== 'original' || list(invocation.options, 'recipient')) return [];
  if (!(await cluster.store.readBundle()).encrypted) return [];
  const { warnings, steps } = await readerAdvice(invocation, cluster);
  return steps.map((step) => `${warnings.join(' ')} That includes this export, so replace it afterwards. ${step}`);
}

/**
 * The keys that the store may prune because of this export. A job that keeps overwriting a file for age recipients
 * cannot carry keys over from it, so they must stay in the store.
 */
function lastingKeys({ options }: Invocation, { inventory }: ExportedBundle): string[] {
  return flag(options, 'force') && list(options, 'recipient') ? [] : [...inventory.keys, ...inventory.attached];
}

/**
 * Opens the cluster to export, or its remaining Secrets if the TalosCluster is gone. Secrets with unexported keys
 * outlive their TalosCluster, as when the namespace is deleted.
 */
async function openSource(invocation: Invocation): Promise<OpenedTarget | DeletedCluster> {
  try {
    return await openTarget(invocation, { bundle: true });
  } catch (error) {
    if (!(error instanceof CliError) || error.exit !== 'not-found') throw error;
    const { openDeletedCluster } = await import('../kubernetes/deleted-cluster.ts');
    const deleted = await openDeletedCluster(invocation);
    if (deleted === undefined) throw error;
    invocation.output.say(`note: ${error.message}, so this exports the Secrets that remain of it`);
    return deleted;
  }
}

function backUp(target: OpenedTarget | DeletedCluster, how: ExportOptions): Promise<StoreExport> {
  return target.kind === 'directory' ? backUpDirectory(target.store, how) : backUpRegistered(target, how);
}

function withCleanPipe(invocation: Invocation): Invocation {
  const { options, environment, output } = invocation;
  return options.to === '-' ? { ...invocation, output: withNotesOn(environment.stderr, output) } : invocation;
}

/** The file to write; `undefined` for standard output. */
async function destinationOf(
  invocation: Invocation,
  cluster: OpenedTarget | DeletedCluster,
): Promise<string | undefined> {
  const to = text(invocation.options, 'to') ?? (await newFileName(invocation, cluster));
  return to === '-' ? undefined : resolve(invocation.environment.workingDirectory, to);
}

/** A file name that no earlier export has, such as `prod-export-20260131-120000-3fa9c1.yaml`. */
async function newFileName(
  { options, environment }: Invocation,
  cluster: OpenedTarget | DeletedCluster,
): Promise<string> {
  const name = cluster.kind === 'directory' ? basename(cluster.directory) : cluster.store.name;
  const time = new Date(environment.clock.now()).toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');
  const format = FORMATS[text(options, 'format') ?? ''];
  const isAge =
    list(options, 'recipient') !== undefined ||
    (format === undefined && (await cluster.store.readBundle()).encryption === 'age');
  const extension = `${format === 'changed-fields' || format === 'terraform-json' ? 'json' : 'yaml'}${isAge ? '.age' : ''}`;
  return `${name}-export-${time}-${randomBytes(3).toString('hex')}.${extension}`;
}

function checkOptions({ options, environment, output }: Invocation): void {
  const [to, format] = [text(options, 'to'), text(options, 'format')];
  const reader = READERS[format ?? ''];
  if (reader !== undefined && list(options, 'recipient') !== undefined) {
    throw new CliError('usage', `${reader} cannot read an encrypted file`, 'Omit --recipient.');
  }
  if (to !== '-') return;
  if (environment.stdout.isTerminal) {
    throw new CliError(
      'usage',
      'refusing to print keys to a terminal',
      'Pipe the output to a program, or name a file.',
    );
  }
  if (!PIPED.includes(format ?? '') || output.format !== 'text') {
    throw new CliError('usage', '--to - requires --format talosctl, terraform-json or changed-fields, and no --output');
  }
}

async function checkDestination(
  invocation: Invocation,
  path: string | undefined,
  { directory, store }: OpenedTarget | DeletedCluster,
  isOutdated: boolean,
): Promise<EarlierExport | undefined> {
  if (path === undefined) return undefined;
  if (directory !== undefined) await refuseOwnFile(path, directory);
  if (!(await isPlainFileThere(path))) return undefined;
  if (!flag(invocation.options, 'force'))
    throw new CliError(
      'refused',
      `${path} already exists`,
      'Choose another file, or use --force. Nothing was changed.',
    );
  return checkOverwrite(store, { path, ...(await credentialsOf(invocation)) }, isOutdated);
}

/**
 * Checks that the bundle may be exported for another tool, and returns the warnings. If no control plane answers during
 * a rotation, `--format talosctl` also gets a recovery bundle to export instead of the stored one.
 */
async function checkedForTool(
  { options, environment }: Invocation,
  cluster: OpenedTarget | DeletedCluster,
): Promise<Pick<RecoveryBundle, 'warnings'> & Partial<RecoveryBundle>> {
  const ports = { store: cluster.store, connections: await environment.connections(), clock: environment.clock };
  try {
    using view = createClusterView(ports);
    await checkAdmitted({ kind: 'export' }, { ...ports, view });
    return { warnings: await warningsForTool(cluster.store) };
  } catch (error) {
    const isRefused = error instanceof OperationError && error.exit === 'refused';
    if (!isRefused || text(options, 'format') !== 'talosctl' || cluster.kind === 'deleted') throw error;
    const { recoveryBundle } = await import('../../operations/export/recovery.ts');
    const recovery = await recoveryBundle(ports);
    if (recovery === undefined) throw error;
    return recovery;
  }
}

/** An export in another tool's format, and the commands that load it there. */
async function exportForTool(
  { argument, options, environment }: Invocation,
  { directory, store }: OpenedTarget | DeletedCluster,
  how: Parameters<typeof exportBundle>[1],
): Promise<{ readonly exported: ExportedBundle; readonly steps: readonly string[] }> {
  const origin = directory === undefined ? undefined : await readOrigin(directory);
  const format = text(options, 'format');
  if (format === 'cluster-api') {
    const name = clusterApiName(origin, nameOf({ argument, environment }) ?? text(options, 'cluster'));
    const exported = await exportClusterApi((await store.readBundle()).bundle, name, how);
    return { exported, steps: clusterApiSteps(how.path, name) };
  }
  const resource =
    format === 'terraform' && directory !== undefined ? await terraformAddressOf(store, directory) : undefined;
  return {
    exported: await exportBundle(store, how),
    steps: format === 'terraform' ? terraformSteps(how.path, resource) : [],
  };
}

/**
 * Checks NAME against the directory's name and the selected talosconfig context, without contacting the cluster.
 * Otherwise a user who names one cluster while in another's directory would export the wrong keys.
 */
export async function checkName(invocation: Invocation, { directory, store }: OpenCluster): Promise<void> {
  const name = nameOf(invocation);
  if (name === undefined) return;
  const talosconfig = await store.readCredential('talosconfig');
  const folder = { name: basename(directory), by: `its directory ${directory}` };
  // A matching directory name is enough, so an unreadable talosconfig does not prevent an export.
  if (folder.name === name || talosconfig === undefined) return checkClusterName(name, [folder]);
  const { context } = parseTalosconfig(await store.readTalosconfig(), join(directory, 'talosconfig'));
  checkClusterName(name, [folder, { name: context, by: 'its talosconfig' }]);
}
