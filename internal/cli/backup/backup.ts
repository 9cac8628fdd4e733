import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { BundleError } from '../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import { keyLabel } from '../../operations/backup/backup-keys.ts';
import {
  deleteBackup,
  exportPath,
  type ListedBackup,
  listBackups,
  movedBackup,
  pruneBackups,
  unknownBackup,
} from '../../operations/backup/catalog.ts';
import { type DecryptedBackup, decryptBackup } from '../../operations/backup/decrypt.ts';
import { isPlainSnapshot, lacksChecksum } from '../../operations/backup/plain-snapshot.ts';
import { isUnknownKey } from '../../operations/backup/snapshot-keys.ts';
import { MAX_BACKUPS, takeBackup } from '../../operations/backup/take.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { hasUnfinishedRotation } from '../../operations/operations.ts';
import { setAsideDamaged } from '../../operations/recovery/leftovers.ts';
import { type Backup, type NeededKey, readBackups } from '../../store/backup-catalog.ts';
import { JOIN_RECORD_DOCUMENT } from '../../store/documents.ts';
import { whyOutdated } from '../../store/outdated-bundle.ts';
import { setAsideKeyNotes } from '../../store/set-aside.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { countOption } from '../count-option.ts';
import type { ExitName } from '../exit-codes.ts';
import { checkName } from '../export/export-bundle.ts';
import { type OpenedTarget, openTarget, remedyCommands } from '../open-target.ts';
import { withNewestKeys } from '../outdated-bundle.ts';
import { refuseOwnFile } from '../own-files.ts';
import { announceActivity } from '../progress/activity.ts';
import { textTable } from '../text-table.ts';
import { importAdvice, missingKeysAdvice } from './missing-keys.ts';

function keysText(keys: readonly NeededKey[]): string {
  return keys.map(keyLabel).join(', ') || 'none';
}

function countsText(keys: readonly NeededKey[]): string {
  return (
    keys.map((key) => `${keyLabel(key)} for ${key.objects} object${key.objects === 1 ? '' : 's'}`).join(', ') || 'none'
  );
}

function sizeText({ bytes }: Backup): string {
  return bytes < 2 ** 20 ? `${Math.ceil(bytes / 1_024)} KiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

async function checkTarget(invocation: Invocation, target: OpenedTarget): Promise<void> {
  if (target.kind === 'directory') await checkName(invocation, target);
}

/** `ichor etcd backup now` */
export async function backupNow(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const keep = countOption(options, 'keep', MAX_BACKUPS - 1);
  await using target = await openTarget(invocation, { bundle: true });
  await checkTarget(invocation, target);
  const directory = resolve(
    environment.workingDirectory,
    text(options, 'backupDir') ?? join(target.directory, 'backups'),
  );
  if (target.kind === 'directory') await refuseOwnFile(directory, target.directory);
  const { store } = target;
  const { clock, interrupted: signal } = environment;
  using view = createClusterView({ store, clock, connections: await environment.connections() });

  for (const line of await setAsideDamaged(store)) output.say(line);
  const { onActivity } = announceActivity(environment);
  const commandText = remedyCommands(invocation, target);
  const backup = await takeBackup({ store, view, clock, onActivity, commandText }, { directory, signal });

  const unknown = backup.keys.filter(isUnknownKey);
  if (unknown.length > 0) output.say(`warning: no known key opens some objects: ${countsText(unknown)}`);
  if (backup.keysNotLoaded.length > 0) {
    output.say(
      `warning: ${backup.node} cannot read some objects, because its config lacks their key: ${countsText(backup.keysNotLoaded)}. ` +
        'The backup records the right key. Check the cluster with ichor cluster status.',
    );
  }
  if ((await store.listDocuments()).includes(JOIN_RECORD_DOCUMENT)) {
    output.say(
      'warning: a rotation of join secrets is in progress, and the old cluster secret still opens this backup. After a leak, replace it when the rotation is complete.',
    );
  }
  // Prune nothing if some objects use an unknown key, because an older backup may hold their only readable copy.
  const deleted = keep === undefined || unknown.length > 0 ? [] : await pruneBackups(store, keep);
  await output.result(
    { ...backup, deleted },
    [
      `Backup ${backup.name} from ${backup.node}: ${sizeText(backup)}, encrypted and verified`,
      `File: ${backup.path}`,
      ...(backup.exportPath ? [`Export that opens it: ${backup.exportPath}`] : []),
      `Keys: ${keysText(backup.keys)}`,
      ...deleted.map((name) => `Deleted backup ${name}`),
    ].join('\n'),
  );
  return 'ok';
}

/** `ichor etcd backup list` */
export async function backupList(invocation: Invocation): Promise<ExitName> {
  await using target = await openTarget(invocation, { bundle: true, readOnly: true });
  await checkTarget(invocation, target);
  const backups = await listBackups(await withNewestKeys(invocation, target.store));
  const rows = backups.map((backup) => [backup.name, sizeText(backup), keysText(backup.keys), stateText(backup)]);
  const table = textTable([['NAME', 'SIZE', 'KEYS', 'STATE'], ...rows]);
  await invocation.output.result(
    { backups },
    rows.length > 0 ? table : 'No backups. Take one with "ichor etcd backup now".',
  );
  return 'ok';
}

function stateText({ missingKeys, fileFound, opens, path }: ListedBackup): string {
  if (missingKeys.length > 0) return `missing keys: ${keysText(missingKeys)}`;
  if (!fileFound) return `no file at ${path}`;
  return opens ? 'ok' : 'does not open with any backup key of this cluster';
}

/** `ichor etcd backup decrypt` */
export async function backupDecrypt(invocation: Invocation): Promise<ExitName> {
  const { argument = '', options, environment, output } = invocation;
  const named = text(options, 'to');
  const given = resolve(environment.workingDirectory, argument);
  const needsNoFile = named === undefined && existsSync(given) && (await isPlainSnapshot(given));
  if (!needsNoFile && (named === undefined || named === '-')) throw new CliError('usage', '--to must name a file');
  const to = resolve(environment.workingDirectory, named ?? argument);
  await using target = await openTarget({ ...invocation, argument: undefined }, { bundle: true, readOnly: true });
  if (target.kind === 'directory') await refuseOwnFile(to, target.directory);
  for (const note of await setAsideKeyNotes(target.store, 'decrypt again')) output.say(`warning: ${note}`);
  const listed = (await readBackups(target.store)).find(({ name }) => name === argument);
  const from = listed?.path ?? given;
  if (!existsSync(from)) throw listed ? movedBackup(listed) : unknownBackup(argument);

  const store = await withNewestKeys(invocation, target.store);
  const attempt = { invocation, directory: target.directory, from };
  const result = await decryptBackup(store, { from, to }).catch(async (error: unknown) => {
    const isLocked = error instanceof BundleError && error.kind === 'wrong-key' && error.path === from;
    const beside = exportPath(from);
    if (isLocked && existsSync(beside)) {
      const advice = importAdvice(attempt, [{ path: beside, found: `The export ${beside} is from the same time` }]);
      throw new CliError('directory', error.message, advice, error);
    }
    const outdated = isLocked ? await whyOutdated(store) : undefined;
    if (outdated === undefined) throw error;
    const problem = `${from} does not open with this bundle, which is outdated: ${outdated}`;
    throw new CliError('directory', problem, 'Keep the backup, and try again with the current bundle.', error);
  });

  const { snapshot, patch, keys, missingKeys, retiredKeys, oldBootstrapTokens } = result;
  const lines = [
    `Snapshot: ${snapshot}`,
    `Keys: ${countsText(keys)}`,
    ...(patch ? [`Control plane patch with its keys: ${patch}`] : []),
    'NOT encrypted: delete after the restore.',
    'After the restore, restart the kubelet of every worker that kept running, unless ichor config apply does.',
    'Then restart the pods that watch the API: kube-proxy, DNS, the CNI and operators. Ichor does not.',
    generateLine(result),
  ];
  await output.result(result, lines.join('\n'));
  if (await lacksChecksum(snapshot)) {
    output.say(
      "note: this file has no checksum, as a copy of a member's database does. Add --recover-skip-hash-check to talosctl bootstrap.",
    );
  }
  const isRotating = await hasUnfinishedRotation(store);
  if (isRotating) {
    output.say(
      'note: a rotation is unfinished. Pass the control plane config through ichor operation join-config, and finish the rotation after the restore, before ichor config apply.',
    );
  }
  if (retiredKeys.length > 0) {
    output.say(
      `warning: the patch brings back a retired key: ${keysText(retiredKeys)}. After the restore, ichor config apply removes it.`,
    );
  }
  if (oldBootstrapTokens.length > 0) {
    output.say(
      `warning: a restore makes an old bootstrap token valid again: ${oldBootstrapTokens.join(', ')}. ${isRotating ? 'Continue the rotation' : 'Run ichor config apply'} as soon as the API server answers.`,
    );
  }
  if (missingKeys.length > 0) {
    throw new CliError(
      'refused',
      `objects in the snapshot need keys that are not here: ${keysText(missingKeys)}`,
      missingKeysAdvice(attempt, result),
    );
  }
  return 'ok';
}

/**
 * The restore step that runs `talosctl gen config`. It pins the installer and the versions of the backup, because
 * talosctl defaults to its own versions, which may be several releases later.
 */
export function generateLine({ talosVersion, kubernetesVersion, installImage, patch }: DecryptedBackup): string {
  const takesPatch = patch !== undefined && (!talosVersion || talosHas(talosVersion, 'kubernetesDocuments'));
  const command = [
    'talosctl gen config NAME https://ENDPOINT:6443 --with-secrets current.yaml --output-types controlplane',
    `--install-image ${shellQuote(installImage ?? `YOUR_INSTALLER:${talosVersion || 'TALOS_VERSION'}`)}`,
    `--talos-version ${shellQuote(talosVersion || 'TALOS_VERSION')}`,
    `--kubernetes-version ${shellQuote(kubernetesVersion ?? 'KUBERNETES_VERSION')}`,
    ...(takesPatch ? [`--config-patch-control-plane ${shellQuote(`@${patch}`)}`] : []),
  ];
  return `Generate the control plane config, which must stay out of git, for the versions that the cluster ran then, with your own patches first: ${command.join(' ')}`;
}

/** `ichor etcd backup delete` */
export async function backupDelete(invocation: Invocation): Promise<ExitName> {
  await using target = await openTarget({ ...invocation, argument: undefined }, { bundle: true });
  const { name } = await deleteBackup(target.store, invocation.argument ?? '');
  await invocation.output.result({ deleted: [name] }, `Deleted backup ${name}`);
  return 'ok';
}
