import { createPrivateKey } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { parse } from 'yaml';
import { folderOf } from '../support/folder.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import type { TalosVersion } from '../talos/release.ts';
import { lockThreeControlPlanes } from '../talos/teardown.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { anEcCa, generatedBundle, withCas } from './foreign-cas.ts';
import { NINE_SECRETS, tryLeakedSecrets, workingSecrets } from './leak-check.ts';
import { pemOf } from './leak-clients.ts';
import { terminalIn } from './terminal.ts';

const CAS = ['os', 'k8s', 'etcd', 'k8saggregator'];

export const UNATTENDED = '--yes --follow --settle 2s';

/** A 3+1 cluster, an owner's directory for it, and a folder for the owner's other files. */
export interface Site extends ReturnType<typeof terminalIn> {
  readonly cluster: TalosCluster;
  readonly directory: OperatorDirectory;
  readonly files: string;
}

/** Starts a cluster whose four CAs use P-384 before the suite's tests, and removes it after them. */
export function p384Site(talos: TalosVersion, name: string): () => Site {
  const stack = new AsyncDisposableStack();
  let site: Site;
  beforeAll(async () => {
    const cas = Object.fromEntries(await Promise.all(CAS.map(async (ca) => [ca, await anEcCa('secp384r1')])));
    stack.use(await lockThreeControlPlanes('rotating other key types'));
    const secrets = withCas(await generatedBundle(), cas);
    const cluster = stack.use(await talosCluster({ controlPlanes: 3, workers: 1, talos, name, secrets }));
    const directory = stack.use(await operatorDirectory(cluster));
    site = { cluster, directory, files: stack.use(await folderOf({})).path, ...terminalIn(directory.path, stack) };
  }, 3_600_000);
  afterAll(() => stack.disposeAsync());
  return () => site;
}

export function bundleOf({ directory }: Site): Promise<string> {
  return readFile(join(directory.path, 'secrets.yaml'), 'utf8');
}

/** Writes a file of the owner's, and returns its path. */
export async function ownersFile({ files }: Site, name: string, text: string): Promise<string> {
  await writeFile(join(files, name), text, { mode: 0o600 });
  return join(files, name);
}

/** The curve or parameter set of each CA's key, with the Talos CA first. */
export function keyTypesIn(bundle: string): (string | undefined)[] {
  const keys = CAS.map((ca) => createPrivateKey(pemOf(parse(bundle).certs[ca].key)));
  return keys.map((key) => key.asymmetricKeyDetails?.namedCurve ?? key.asymmetricKeyType);
}

/** Rotates all nine secrets. The key types must stay, no old secret may work, and the reports must verify. */
export async function rotateAll(site: Site): Promise<void> {
  const { cluster, directory, run } = site;
  const old = await bundleOf(site);
  expect(workingSecrets(await tryLeakedSecrets(cluster, old))).toEqual(NINE_SECRETS);

  const said = await run(`cluster rotate --all --purge-history ${UNATTENDED}`);

  await directory.handBack();
  await expectHealthy(cluster);
  expect(said).not.toContain('ExperimentalWarning');
  expect(keyTypesIn(await bundleOf(site))).toEqual(keyTypesIn(old));
  expect(workingSecrets(await tryLeakedSecrets(cluster, old))).toEqual([]);
  for (const format of ['json', 'html']) {
    const report = await ownersFile(site, `report.${format}`, await run(`operation report --format ${format}`));
    await run(`operation report --verify ${report}`);
  }
}

/** Aborts the rotation. The cluster must be healthy on the old secrets, with no reboot and no trace of the new CA. */
export async function abortAndExpectRestored(site: Site, old: string, newCa: string): Promise<void> {
  const { cluster, directory, run } = site;
  const boots = cluster.machines.map((machine) => machine.bootId());

  await run('operation abort --yes --timeout 10m');

  await directory.handBack();
  await expectHealthy(cluster);
  expect(cluster.machines.map((machine) => machine.bootId())).toEqual(boots);
  expect(parse(await bundleOf(site)).certs).toEqual(parse(old).certs);
  for (const { name, address: node } of cluster.machines) {
    const config = succeeded(
      name,
      await cluster.talosctl(['get', 'machineconfig', 'v1alpha1', '-o', 'yaml'], { node }),
    );
    const decoded = config.replaceAll(/LS0tLS1CRUdJTi[\w+/=]+/g, atob);
    expect(decoded.includes(atob(newCa).split('\n')[4] ?? ''), `${name} holds the new CA`).toBe(false);
  }
}
