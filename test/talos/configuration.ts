import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run, tail } from '../support/run.ts';
import { toolPath } from '../tools/tools.ts';
import { addressOf, gatewayOf, PORTS, virtualIpOf } from './host/network.ts';
import type { ClusterRecord, Contract } from './record.ts';

/** Machine configuration patches in YAML, as `talosctl gen config` takes them. */
export interface ConfigPatches {
  readonly all?: readonly string[];
  readonly controlPlane?: readonly string[];
  readonly worker?: readonly string[];
}

/** Whether configs for this Talos version are a single document, as up to 1.13. Patches must use the same format. */
export function isLegacy(contract: Contract): boolean {
  return Number(contract.split('.')[1]) < 14;
}

/** Writes secrets.yaml, controlplane.yaml, worker.yaml and talosconfig into the cluster's directory. */
export async function writeConfiguration(
  record: ClusterRecord,
  patches: ConfigPatches,
  secrets: string | undefined,
): Promise<void> {
  const network = { cluster: record.name, index: record.index };
  const { directory, contract } = record;
  const secretsFile = join(directory, 'secrets.yaml');
  if (secrets === undefined) await talosctl(['gen', 'secrets', '--talos-version', contract, '-o', secretsFile]);
  else await writeFile(secretsFile, secrets, { mode: 0o600 });

  // All images come from our registry, whatever host their names have. The
  // install disk is only there because a configuration must name one.
  const generate = [
    ...['gen', 'config', record.name, `https://${record.endpoint}`],
    ...['--with-secrets', secretsFile, '--with-docs=false', '--with-examples=false'],
    ...['--talos-version', contract],
    ...['--kubernetes-version', record.kubernetes],
    ...['--install-disk', '/dev/null', '--registry-mirror', `*=http://${gatewayOf(network)}:${PORTS.registry}`],
    ...(await patchOptions(record, patches)),
  ];
  await talosctl([...generate, '-o', directory]);
  await writeFile(join(directory, 'gen-config.json'), JSON.stringify(generate));
  const addresses = Array.from({ length: record.controlPlanes }, (_, index) => addressOf(network, index + 1));
  const talosconfig = ['--talosconfig', join(directory, 'talosconfig')];
  await talosctl([...talosconfig, 'config', 'endpoint', ...addresses]);
  await talosctl([...talosconfig, 'config', 'node', addresses[0] ?? '']);
}

/** Generates a role's config again, from the cluster's current secrets.yaml. `edit` changes an argument. Returns the file. */
export async function regenerateConfiguration(
  directory: string,
  patchFiles: readonly string[] = [],
  role = 'controlplane',
  edit = (argument: string): string => argument,
): Promise<string> {
  const generate: string[] = JSON.parse(await readFile(join(directory, 'gen-config.json'), 'utf8'));
  const file = join(directory, `${role}.yaml`);
  const patches = patchFiles.map((patch) => `--config-patch-control-plane=@${patch}`);
  await talosctl([...generate.map(edit), ...patches, '--output-types', role, '--force', '-o', file]);
  return file;
}

async function patchOptions(record: ClusterRecord, patches: ConfigPatches): Promise<string[]> {
  const network = { cluster: record.name, index: record.index };
  const shape = isLegacy(record.contract) ? 'config/legacy' : 'config';
  const ours = async (file: string) =>
    (await readFile(join(import.meta.dirname, shape, file), 'utf8'))
      .replaceAll('GATEWAY', gatewayOf(network))
      .replaceAll('DISCOVERY_PORT', String(PORTS.discovery));
  const options = (flag: string, texts: readonly string[]) => texts.flatMap((text) => [flag, text]);
  const virtualIp = `apiVersion: v1alpha1\nkind: Layer2VIPConfig\nname: ${virtualIpOf(network)}\nlink: eth0\n`;
  const ntp = `apiVersion: v1alpha1\nkind: TimeSyncConfig\nenabled: true\nntp: {servers: [${gatewayOf(network)}]}\n`;
  return [
    ...options('--config-patch', [await ours('all.yaml'), ...(record.vm ? [ntp] : []), ...(patches.all ?? [])]),
    ...options('--config-patch-control-plane', [await ours('controlplane.yaml'), ...(patches.controlPlane ?? [])]),
    ...options('--config-patch-control-plane', record.virtualIp ? [virtualIp] : []),
    ...options('--config-patch-worker', patches.worker ?? []),
  ];
}

async function talosctl(args: readonly string[]): Promise<void> {
  const result = await run(toolPath('talosctl'), args, { timeoutMs: 60_000 });
  if (result.code !== 0) throw new Error(`talosctl ${args.slice(0, 2).join(' ')}: ${tail(result.stderr, 3)}`);
}
