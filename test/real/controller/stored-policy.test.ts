import { expect, it, onTestFailed } from 'vitest';
import { ROOT } from '../../architecture/sources.ts';
import { applyPolicy } from '../../integration/policy/applied-policy.ts';
import { giveWebARole } from '../../simulation/sample/web-role.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { buildSettings } from '../../support/user-settings.ts';
import { toolPath } from '../../tools/tools.ts';
import { eventually, type ManagedLab, startManagedLab } from './managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from './management.ts';
import { startReplica } from './replica.ts';

/** The last release whose CRDs filled in `restartWorkloads: System`. */
const RELEASE = 'a96cfd8b';
const CRDS = ['charts/ichor/crds/talosoperations.yaml', 'charts/ichor/crds/rotationpolicies.yaml'];
const DUE = { certificateAuthorities: { targets: ['kubernetes'], maxAge: '1s' } };

/** Completes the lab's first operation, and returns its policy and whether it restarted an application. */
async function outcomeOn(managed: ManagedLab): Promise<[string | undefined, boolean]> {
  const name = await eventually(async () => (await managed.operations.list())[0].metadata.name);
  await managed.acknowledge(name);
  const { spec, status } = await managed.until(name, { stage: 'Done' });
  const restarted = status.caRotation.workloads.filter(({ action }) => action === 'Restarted');
  return [spec.restartWorkloads, restarted.some(({ owner }) => !owner.startsWith('kube-system/'))];
}

describeReal('objects that were stored with the default of 0.13.0', { tools: [...MANAGEMENT_TOOLS, 'kubectl'] }, () => {
  it('restart no application until the policy is patched', async () => {
    await using server = await startManagementCluster();
    const kubectl = (args: string[], input = '') =>
      output(toolPath('kubectl'), ['--kubeconfig', server.kubeconfig, ...args], { cwd: ROOT, input });
    const apply = ['apply', '--server-side', '--force-conflicts', '-f'];
    const lab = () => startManagedLab(server, { controlPlanes: 1, workers: 0 });
    await using applied = await lab();
    await using scheduled = await lab();
    await using moved = await lab();
    for (const managed of [applied, scheduled, moved]) giveWebARole(managed.lab.world);
    const manifest = JSON.stringify({
      apiVersion: 'ichor.maesh.dev/v1alpha1',
      kind: 'TalosOperation',
      metadata: { name: 'rotate', namespace: applied.store.namespace },
      spec: { clusterRef: { name: 'lab' }, type: 'ca-rotation', caRotation: { targets: ['kubernetes'] } },
    });
    const defaulted = () =>
      kubectl(['create', '--dry-run=server', '-o', 'json', '-f', '-'], manifest.replace('rotate', 'new'));
    for (const file of CRDS)
      await kubectl(
        [...apply, '-'],
        await output('git', ['show', `${RELEASE}:${file}`], { cwd: ROOT, env: buildSettings() }),
      );
    await eventually(async () => expect(await defaulted()).toContain('"System"'));
    await kubectl([...apply, '-'], manifest);
    for (const { store } of [scheduled, moved]) await applyPolicy(server, store, DUE);

    await kubectl([...apply, 'charts/ichor/crds']);
    await eventually(async () => expect(await defaulted()).not.toContain('"System"'));
    await kubectl([...apply, '-'], manifest);
    const unset = '{"spec":{"restartWorkloads":null}}';
    await kubectl(['-n', moved.store.namespace, 'patch', 'rotationpolicy', 'keys', '--type=merge', '-p', unset]);
    await using replica = await startReplica(server.kubeconfig, ['--settle', '1s']);
    onTestFailed(() => console.log(replica.log()));

    expect(await Promise.all([applied, scheduled, moved].map(outcomeOn))).toEqual([
      ['System', false],
      ['System', false],
      [undefined, true],
    ]);
  }, 600_000);
});
