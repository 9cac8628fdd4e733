import { afterAll, beforeAll, expect, it } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { probeBearerToken } from '../../internal/engine/reach/bearer-probe.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import { joinSecretsOf } from '../../pkg/bundle/index.ts';
import {
  createBootstrapSecret,
  deleteBootstrapSecret,
  type KubeClient,
  readBootstrapSecret,
} from '../../pkg/kube/index.ts';
import { renderJoinSecrets } from '../../pkg/machineconfig/index.ts';
import {
  issueLeaf,
  joinFingerprints,
  kubernetesAdminProfile,
  newJoinSecrets,
  Secret,
  talosAdminProfile,
} from '../../pkg/pki/index.ts';
import { KUBESPAN_PEER, readLoadedJoinSecrets, type TalosMachine } from '../../pkg/talos/index.ts';
import { aFolder } from '../builders/cli.ts';
import { readApidProcess } from '../support/apid.ts';
import { describeReal } from '../support/real.ts';

const OTHER = Secret.of('token', 'abcdef.0123456789abcdef');

for (const version of ['1.14.1', '1.12.11'])
  describeReal(`the Talos and Kubernetes clients, on a lab with Talos ${version}`, { loopback: true }, () =>
    suite(version),
  );

function suite(talosVersion: string): void {
  const home = aFolder();
  const connections = createConnections({});
  let lab: Lab;
  let host: string;
  let talos: TalosMachine;
  let kube: KubeClient;

  beforeAll(async () => {
    lab = await startLab({ directory: home.path, controlPlanes: 1, workers: 0, talosVersion, bootSeconds: 0.5 });
    const { bundle } = lab.world;
    const now = Date.now();
    host = lab.world.planes()[0]?.address ?? '';
    const credentials = await issueLeaf(bundle.talos, talosAdminProfile({ now }));
    talos = connections.talos({ name: 'cp1', address: host, trust: [bundle.talos.certificate], credentials });
    kube = connections.kube({
      server: `https://${host}:6443`,
      trust: [bundle.kubernetes.certificate],
      credentials: { kind: 'certificate', ...(await issueLeaf(bundle.kubernetes, kubernetesAdminProfile({ now }))) },
    });
  });

  afterAll(async () => {
    talos?.close();
    kube?.close();
    await lab?.close();
    home[Symbol.dispose]();
  });

  it('report whether trustd accepted a token, refused it or gave no answer', async () => {
    const { trustdToken: token, talos: ca, etcd } = lab.world.bundle;
    const good = { host, trust: [ca.certificate], token };
    const changes = [{}, { token: OTHER }, { trust: [etcd.certificate] }, { port: 50_002 }];
    const probes = await Promise.all(changes.map((change) => connections.probeTrustd({ ...good, ...change })));
    expect(probes.map(({ outcome }) => outcome)).toEqual(['accepted', 'refused', 'unknown', 'unreachable']);
  });

  it('find a bootstrap token valid only while its Secret exists', async () => {
    const trust = [lab.world.bundle.kubernetes.certificate];
    const probe = () => probeBearerToken(connections, { host, port: 6443, trust, token: OTHER });
    expect([await readBootstrapSecret(kube, OTHER), (await probe()).outcome]).toEqual(['absent', 'refused']);
    await createBootstrapSecret(kube, OTHER);
    await createBootstrapSecret(kube, OTHER);
    expect(await probe()).toEqual({ outcome: 'accepted', message: 'authenticated as system:bootstrap:abcdef' });
    expect(await readBootstrapSecret(kube, OTHER)).toBe('present');
    expect(await readBootstrapSecret(kube, Secret.of('token', 'abcdef.0000000000000000'))).toBe('different');
    await deleteBootstrapSecret(kube, OTHER);
    await deleteBootstrapSecret(kube, OTHER);
    await expect.poll(async () => (await probe()).outcome).toBe('refused');
  });

  it('restart apid on a node, and then see a new apid process', async () => {
    const before = await readApidProcess(talos);
    expect(before).toBeDefined();
    await talos.restartApid();
    await expect.poll(() => readApidProcess(talos).catch(() => before)).not.toBe(before);
    await talos.etcd.defragment();
    expect(await talos.list(KUBESPAN_PEER)).toEqual([]);
  });

  it('read the join secrets that the node has loaded', async () => {
    const old = joinSecretsOf(lab.world.bundle);
    expect(await readLoadedJoinSecrets(talos)).toEqual(joinFingerprints(old));
    const next = newJoinSecrets(['bootstrap-token', 'cluster-identity']);
    const text = renderJoinSecrets((await talos.configuration('active')).config.expose(), next);
    await talos.apply({ config: Secret.of('machine-config', text), mode: 'NO_REBOOT' });
    await expect.poll(() => readLoadedJoinSecrets(talos)).toEqual(joinFingerprints({ ...old, ...next }));
  });
}
