import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { probeBearerToken } from '../../internal/engine/reach/bearer-probe.ts';
import { type BundleDocument, joinSecretsOf, openBundle } from '../../pkg/bundle/index.ts';
import { renderJoinSecrets } from '../../pkg/machineconfig/index.ts';
import {
  issueLeaf,
  JOIN_TARGETS,
  joinFingerprints,
  newJoinSecrets,
  Secret,
  talosAdminProfile,
} from '../../pkg/pki/index.ts';
import { KUBESPAN_PEER, readLoadedJoinSecrets, type TalosMachine } from '../../pkg/talos/index.ts';
import { readApidProcess } from '../support/apid.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';
import { openCluster, type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { joinWorker } from '../talos/join-worker.ts';
import { toolPath } from '../tools/tools.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { startIchor } from './ichor-process.ts';
import { holdApidConnection, NINE_SECRETS, tryLeakedSecrets, workingSecrets } from './leak-check.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl'], root: true, linux: true };
const POLL = { timeout: 90_000, interval: 1_000 };

// These tests run in order, and each leaves its changes in the cluster.
describeReal('secrets on a cluster with one control plane', NEEDS, () => {
  const connections = createConnections({});
  let cluster: TalosCluster;
  let secretsYaml: string;
  let document: BundleDocument;
  let host: string;
  let talos: TalosMachine;

  beforeAll(async () => {
    cluster = await talosCluster({ controlPlanes: 1, workers: 0, name: 'join10' });
    secretsYaml = await readFile(cluster.secretsFile, 'utf8');
    document = await openBundle(Buffer.from(secretsYaml), { path: 'secrets.yaml' });
    host = cluster.machine('cp1').address;
    const ca = document.bundle.talos;
    const credentials = await issueLeaf(ca, talosAdminProfile({ now: Date.now() }));
    talos = connections.talos({ name: 'cp1', address: host, trust: [ca.certificate], credentials });
  });

  afterAll(async () => {
    talos?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  it('the test helper that tries leaked secrets finds that all nine current secrets work, and none from another bundle', async () => {
    expect(workingSecrets(await tryLeakedSecrets(cluster, secretsYaml))).toEqual(NINE_SECRETS);
    const other = await output(toolPath('talosctl'), ['gen', 'secrets', '-o', '-']);
    expect(workingSecrets(await tryLeakedSecrets(cluster, other))).toEqual([]);
  });

  it("trustd and the API server accept only the current join tokens, and the node's join secrets match the bundle", async () => {
    const { bundle } = document;
    const other = Secret.of('token', 'abcdef.0123456789abcdef');
    const trust = [bundle.talos.certificate, bundle.kubernetes.certificate];
    const probes = await Promise.all([
      ...[bundle.trustdToken, other].map((token) => connections.probeTrustd({ host, trust, token })),
      ...[bundle.bootstrapToken, other].map((token) =>
        probeBearerToken(connections, { host, port: 6443, trust, token }),
      ),
    ]);
    expect(probes.map(({ outcome }) => outcome)).toEqual(['accepted', 'refused', 'accepted', 'refused']);
    expect(await readLoadedJoinSecrets(talos)).toEqual(joinFingerprints(joinSecretsOf(bundle)));
    expect(await talos.list(KUBESPAN_PEER)).toEqual([]);
    await talos.etcd.defragment();
  });

  it('a worker joins with a config that is generated from the bundle', async () => {
    await expect(joinWorker(cluster, cluster.secretsFile)).resolves.toMatchObject({ name: 'w1' });
  });

  it('`ichor config apply` restores join secrets that were changed on a worker', async () => {
    await using directory = await operatorDirectory(cluster);
    const ichor = async (line: string): Promise<string> => {
      const started = startIchor([...line.split(' '), '--dir', directory.path], { home: directory.path });
      return `exit ${await started.ended}\n${started.output()}`;
    };
    const config = await readFile(join(cluster.directory, 'worker.yaml'), 'utf8');
    await using stale = await folderOf({ w1: renderJoinSecrets(config, newJoinSecrets(JOIN_TARGETS)) });
    const node = openCluster(cluster.name).machine('w1').address;
    const applied = await cluster.talosctl(['apply-config', '--file', join(stale.path, 'w1')], { node });
    expect(applied.code).toBe(0);

    expect(await ichor('cluster status --check')).toMatch(
      /^exit 11\n.*talos-token.*bootstrap-token.*cluster-identity/s,
    );
    expect(await ichor('config apply --yes')).toMatch(/^exit 4/);
    expect(await ichor('config apply --yes --approve-node w1')).toMatch(/^exit 0/);
    expect(await ichor('cluster status --check')).toMatch(/^exit 0/);
  });

  it('restarting apid closes a connection that a client holds open', async () => {
    using held = await holdApidConnection(cluster.machine('cp1'), secretsYaml);
    const before = await readApidProcess(talos);
    expect([before, await held.makesCalls()]).toEqual([expect.any(String), true]);

    await talos.restartApid();

    await expect.poll(() => readApidProcess(talos).catch(() => before), POLL).not.toBe(before);
    expect(await held.makesCalls()).toBe(false);
  });
});
