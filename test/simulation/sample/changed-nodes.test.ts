import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { createFaults } from '../../../internal/lab/faults.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aCluster, CHECK, exited } from './cli-cluster.ts';
import { aManagedCluster } from './managed-cluster.ts';

const LABEL = 'node-role.kubernetes.io/control-plane';

describe('a Node whose label contradicts its config', () => {
  it.each([
    [1, 'w1', `w1 is a worker, but its Node has the label ${LABEL}`, '-'],
    [3, 'w1', `w1 is a worker, but its Node has the label ${LABEL}`, '-'],
    [1, 'cp1', `cp1 is a control plane, but its Node lacks the label ${LABEL}`, '='],
    [3, 'cp2', `cp2 is a control plane, but its Node lacks the label ${LABEL}`, '='],
  ])('is named with its cure, among %i control planes: %s', async (planes, name, cause, sign) => {
    const { world, ichor } = await aCluster(planes, { workers: 1 });
    const { node } = world.find(name);
    const { labels } = node;
    node.labels = { ...labels, [LABEL]: sign === '-' ? '' : undefined };
    node.resourceVersion += 1000;
    const rotations = ['--all', '--only talos', '--only service-account', '--only talos-token'];

    for (const command of [...rotations.map((each) => `cluster rotate ${each} --yes`), 'cluster status --check']) {
      const { code, stdout, stderr } = await ichor(command);

      expect(code, command).toBe(command.includes('status') ? 11 : 4);
      expect(stdout + stderr, command).toContain(cause);
      expect(stdout + stderr, command).toContain(`kubectl label node ${name} ${LABEL}${sign}`);
      expect(stdout + stderr, command).not.toMatch(/etcd on|etcd members|logs etcd|kube-apiserver on/);
    }
    node.labels = labels;
    node.resourceVersion += 1000;
    exited(await ichor(CHECK));
  });
});

async function withEndpoints(endpoints: (planes: string[]) => string[]) {
  const cluster = await aCluster(3);
  const { world, path } = cluster;
  const planes = world.planes().map(({ address }) => address);
  const text = await aTalosconfig(world.bundle.talos, world.clock.now(), { endpoints: endpoints(planes) });
  writeFileSync(join(path, 'talosconfig'), text);
  const edit = `${path}/talosconfig: talosctl --talosconfig ${path}/talosconfig config endpoint`;
  return { ...cluster, planes, text, edit };
}

it("the controller names a wrong label in the cluster's status and in a refused operation", async () => {
  const { world, management, rotate, operations } = await aManagedCluster(1);
  const { node } = world.find('w1');
  node.labels = { ...node.labels, [LABEL]: '' };
  node.resourceVersion += 1000;

  await management.wait(900_000);
  const { findings, next } = management.api.all('talosclusters')[0].status;
  await rotate('all', { targets: ['talos'] });
  await management.wait(300_000);

  const { message, remedies } = (await operations.get('all')).status;
  for (const text of [findings[0].message, message])
    expect(text).toContain('w1 is a worker, but its Node has the label');
  for (const { description } of [next, remedies[0]]) expect(description).toContain(`kubectl label node w1 ${LABEL}-`);
});

describe('a stored endpoint', () => {
  const GONE = '192.0.2.77';

  it('whose node has left gets a warning, which fails no check and changes no file', async () => {
    const { ichor, read, planes, text, edit } = await withEndpoints(([first]) => [GONE, first]);

    const { warnings } = JSON.parse(exited(await ichor(CHECK)));

    expect(warnings).toEqual([expect.stringContaining(`no node has the Talos endpoint ${GONE} any more`)]);
    expect(exited(await ichor('cluster status'))).toContain(`${edit} ${planes.join(' ')}\n`);
    expect(read('talosconfig')).toBe(text);
  });

  it('that is a name or a forwarded port gets none', async () => {
    const { ichor } = await withEndpoints(([first]) => [first, 'talos.example.org', `${GONE}:50001`, '127.0.0.1']);

    expect(JSON.parse(exited(await ichor(CHECK))).warnings).toBeUndefined();
  });

  it('that is a load balancer gets none, nor a silent one while a control plane is down', async () => {
    const { world, ichor, connect, planes } = await withEndpoints(([first]) => [GONE, first]);
    const direct = connect();
    const talos = (options) => direct.talos(options.address === GONE ? { ...options, address: planes[1] } : options);

    const balanced = await ichor(CHECK, { ...direct, talos });
    createFaults(world).start('cut-off', 'cp3');
    const down = await ichor(CHECK);

    expect([balanced, down].map(({ stdout }) => JSON.parse(stdout).warnings)).toEqual([undefined, undefined]);
  });

  it('of a TalosCluster gets one Event, and the status names the field once none answers', async () => {
    const { world, management, ichor } = await aManagedCluster();
    const clusters = objectsOf(management.client, TALOS_CLUSTER, CLUSTER.namespace);
    const [{ address }] = world.planes();
    const patch = `kubectl -n ${CLUSTER.namespace} patch taloscluster ${CLUSTER.name} --type merge -p`;
    async function statusWith(endpoints: string[]) {
      await clusters.patch(CLUSTER.name, { spec: { endpoints } });
      await management.wait(900_000);
      return (await clusters.get(CLUSTER.name)).status;
    }

    const { findings } = await statusWith([GONE, address]);

    const command = `${patch} '{"spec":{"endpoints":["${address}"]}}'`;
    expect(findings).toEqual([]);
    expect(management.api.all('events').filter(({ reason }) => reason === 'EndpointGone')).toMatchObject([
      { type: 'Warning', message: expect.stringContaining(command) },
    ]);
    expect(exited(await ichor('cluster status'))).toContain(command);
    expect((await statusWith([GONE])).next.description).toContain(`spec.endpoints of the TalosCluster: ${patch}`);
  });

  it('is not changed by credentials --endpoint, which says so', async () => {
    const { ichor, read, planes, text, edit } = await withEndpoints(([first]) => [first]);

    const [stored, other] = [planes[0], planes[1]].map((each) => `cluster credentials --endpoint ${each}`);

    expect((await ichor(stored)).stderr).not.toContain('--endpoint');
    const run = await ichor(other);
    exited(run);
    expect(run.stderr).toContain(
      `applies to this command only. To keep it, update the endpoints in ${edit} ${planes[1]}`,
    );
    expect(read('talosconfig')).toBe(text);
  });

  it('is named with its file and the command once none answers', async () => {
    const { ichor, read, planes, text, edit } = await withEndpoints(() => [GONE]);

    for (const command of ['cluster status', 'cluster rotate --only talos --yes', 'cluster credentials']) {
      const { stdout, stderr } = await ichor(command);
      expect(stdout + stderr, command).toContain(`${edit} ADDRESS`);
    }
    const run = await ichor(`cluster credentials --endpoint ${planes[0]}`);

    exited(run, 'refused');
    expect(run.stderr).toContain(`${edit} ${planes[0]}`);
    expect(read('talosconfig')).toBe(text);
  });
});
