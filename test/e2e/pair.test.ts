import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { type KubernetesStore, openKubernetesStore, registerCluster } from '../../internal/store/kubernetes/index.ts';
import { type EtcdEntry, storedKeyOf } from '../../pkg/etcd/index.ts';
import { issueLeaf, toPkcs8, writeCertificates } from '../../pkg/pki/index.ts';
import { runInProcess } from '../builders/cli.ts';
import { runPair } from '../integration/policy/pair-scenario.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../real/controller/management.ts';
import { type ReadEtcdOptions, readEtcd } from '../support/read-etcd.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { toolPath } from '../tools/tools.ts';

interface Side {
  readonly store: KubernetesStore;
  readonly etcd: ReadEtcdOptions;
  readonly directory: string;
  kubectl(line: string): Promise<string>;
}

async function register(server: ManagementCluster, cluster: TalosCluster, name: string): Promise<Side> {
  const host = cluster.controlPlanes[0]?.address ?? '';
  const at = { namespace: await server.newNamespace(), name };
  await registerCluster(server.client, { ...at, endpoints: [host], bundle: await readFile(cluster.secretsFile) });
  const store = openKubernetesStore(server, at);
  const ca = (await store.readState()).bundle.etcd;
  const credentials = await issueLeaf(ca, {
    subject: { cn: 'replicator' },
    usages: ['client'],
    now: Date.now(),
    validityMs: 7_200_000,
  });
  return {
    store,
    etcd: { host, trust: [ca.certificate], credentials },
    directory: cluster.directory,
    kubectl: async (line) => succeeded(line, await cluster.kubectl(line.split(' '))),
  };
}

async function put({ etcd, directory }: Side, { key, value }: EtcdEntry): Promise<void> {
  const files = {
    cacert: writeCertificates(etcd.trust),
    cert: etcd.credentials.certificate.pem,
    key: toPkcs8(etcd.credentials.key).expose(),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text, { mode: 0o600 });
  const flags = Object.keys(files).map((name) => `--${name}=${join(directory, name)}`);
  execFileSync(
    toolPath('etcdctl'),
    [`--endpoints=https://${etcd.host}:2379`, '--dial-timeout=60s', '--command-timeout=60s', ...flags, 'put', key],
    { input: value, env: {} },
  );
}

describeReal(
  'a pair of Talos clusters',
  { linux: true, root: true, tools: [...MANAGEMENT_TOOLS, 'etcdctl', 'machined'] },
  () => {
    it('lets the Standby decrypt data from the Active before, during and after a key rotation', async () => {
      await using server = await startManagementCluster();
      await using east = await talosCluster({ controlPlanes: 1, workers: 0 });
      await using west = await talosCluster({ controlPlanes: 1, workers: 0 });
      const active = await register(server, east, 'east');
      const standby = await register(server, west, 'west');
      await standby.kubectl('-n kube-system create configmap ichor-standby');
      const copied = new Map<string, EtcdEntry>();

      await runPair(server, {
        active: active.store,
        standby: standby.store,
        async replicate(name) {
          await active.kubectl(`create secret generic ${name} --from-literal=value=${name}`);
          const [entry] = await Array.fromAsync(
            readEtcd({ ...active.etcd, prefix: `/registry/secrets/default/${name}` }),
          );
          if (entry === undefined) throw new Error(`${name} is not in the Active's etcd`);
          // Copy this encrypted Secret to the Standby, and all earlier ones again, as a lagging replicator would.
          for (const [each, ciphertext] of copied.set(name, entry)) {
            await put(standby, ciphertext);
            expect(await standby.kubectl(`get secret ${each} -o jsonpath={.data.value}`)).toBe(btoa(each));
          }
          return storedKeyOf(entry.value).keyName;
        },
      });

      const line = `etcd backup now west -n ${standby.store.namespace} --kubeconfig ${server.kubeconfig}`;
      const backup = await runInProcess(line.split(' '), {
        home: west.directory,
        now: Date.now(),
        connections: createConnections({}),
      });
      expect(backup.stdout, backup.stderr).toMatch(/^Keys: secretbox:r2-.*, secretbox:r1-/m);
    }, 2_400_000);
  },
);
