import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import { auditRequest } from '../../internal/lab/request-logs.ts';
import type { ClientList } from '../../internal/operations/clients/list.ts';
import { itemText } from '../../internal/rotation/access/model.ts';
import { storeConfiguration } from '../../internal/simulator/transitions.ts';
import { createKubeClient, fromKubeconfig } from '../../pkg/kube/index.ts';
import { createCa } from '../../pkg/pki/index.ts';
import { aFolder, runInProcess } from '../builders/cli.ts';
import { callKubernetes, callTalos } from '../builders/other-clients.ts';
import { PLANTED, withAcceptedCa } from '../builders/planted-access.ts';
import { describeReal } from '../support/real.ts';

describeReal('`ichor cluster clients` and `ichor cluster access`', { loopback: true }, () => {
  const home = aFolder();
  let lab: Lab;

  beforeAll(async () => {
    lab = await startLab({
      directory: home.path,
      controlPlanes: 1,
      workers: 1,
      talosVersion: '1.14.1',
      bootSeconds: 0.5,
    });
    await callKubernetes(await readFile(join(home.path, 'kubeconfig'), 'utf8'), 'argocd/v3.1');
    await callTalos(await readFile(join(home.path, 'talosconfig'), 'utf8'), 'backup/1.0');
  });

  afterAll(async () => {
    await lab?.close();
    home[Symbol.dispose]();
  });

  const ichor = (line: string) =>
    runInProcess(line.split(' '), { directory: home.path, now: Date.now(), connections: createConnections({}) });

  it('list the clients of the Talos and Kubernetes APIs, and include Ichor itself only with --all', async () => {
    const { code, stdout, stderr } = await ichor('cluster clients -o json');
    const list: ClientList = JSON.parse(stdout);

    expect(code, stderr).toBe(0);
    expect(list.clients).toMatchObject([
      { api: 'talos', name: expect.stringMatching(/^os:admin\/backup@127\./), requests: 1 },
      { api: 'kubernetes', user: 'admin', credential: 'certificate', agent: 'argocd/v3.1', requests: 1 },
    ]);
    expect(list.logs.map(({ node, api }) => `${node} ${api}`)).toEqual(['cp1 kubernetes', 'cp1 talos', 'w1 talos']);
    expect((await ichor('cluster clients --all')).stdout).toMatch(/kubernetes +admin +certificate +ichor/);
  });

  it('read clients from rotated log files, honour --since, and print no control characters from the logs', async () => {
    const plane = lab.world.planes()[0] ?? expect.unreachable();
    const request = {
      user: { name: 'ci\u001b[31m', groups: [] },
      uri: `/${'x'.repeat(2_000)}`,
      agent: 'a',
      address: '::1',
    };
    for (let count = 0; count < 1_200; count += 1) auditRequest(plane, request, Date.now() - 7_200_000 + count);

    const { stdout } = await ichor('cluster clients');

    expect(stdout).toMatch(/kubernetes +ci\[31m +\w+ +a +::1 +\S+ +1200\n/);
    expect(stdout).toMatch(/The Kubernetes audit log of cp1 covers \S+ to /);
    expect((await ichor('cluster clients --since 1h')).stdout).not.toContain('ci[31m');
    expect(await ichor('cluster clients --since yesterday')).toMatchObject({ code: 2 });
  });

  it('find no extra access on a new cluster, and list an extra CA, tokens and a cluster-admin binding once those are added', async () => {
    expect(await ichor('cluster access')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Found no access'),
    });
    const { certificate } = await createCa('talos', { now: Date.now() });
    const worker = lab.world.find('w1') ?? expect.unreachable();
    storeConfiguration(lab.world, worker, withAcceptedCa(worker.config, certificate), { staged: true });
    const kube = createKubeClient(
      await fromKubeconfig(await readFile(join(home.path, 'kubeconfig'), 'utf8'), { where: '' }),
    );
    for (const [path, body] of Object.entries(PLANTED))
      await kube.request({ method: 'POST', path, body, contentType: 'application/json', doing: 'plant' });
    kube.close();

    const { stdout } = await ichor('cluster access -o json');

    expect(JSON.parse(stdout).items.map(itemText)).toEqual([
      `trusted-ca ${certificate.fingerprint.slice(0, 16)}: talos CA (O=talos), accepted on w1`,
      'bootstrap-token kube-system/bootstrap-token-plant1: groups system:bootstrappers, expires never',
      'token-secret default/ci: token of the ServiceAccount default',
      'cluster-admin User guest: ClusterRoleBinding guests',
    ]);
    expect(stdout).not.toContain('0123456789abcdef');
  });

  it('exit with code 12 and name the node that could not be checked if a worker is powered off', async () => {
    lab.break('power-loss', 'w1');

    const { code, stdout } = await ichor('cluster clients');

    expect({ code, stdout }).toEqual({ code: 12, stdout: expect.stringContaining('apid log of w1 could not be read') });
    expect(await ichor('cluster access')).toMatchObject({
      code: 12,
      stdout: expect.stringContaining('Could not check the machine config of w1'),
    });
  });
});
