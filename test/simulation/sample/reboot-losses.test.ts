import { describe, expect, it } from 'vitest';
import { ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { PROMETHEUS } from '../applications/builders.ts';
import { aDesk, aManagedSite } from '../applications/desk.ts';
import { giveUp } from '../applications/hands.ts';
import { podsToGiveUp } from '../applications/printed.ts';
import { SAFE_TO_EVICT } from '../applications/world/model.ts';
import { cutPower, restorePower } from '../applications/world/nodes.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aManagedCluster } from './managed-cluster.ts';

const ETCD = '--only etcd';
const REFUSED = 'RebootErasesData';
const withVolume = (holds: string, more = {}) => ({ emptyDirs: [{ name: 'data', holds }], ...more });

describe('a rotation that reboots', () => {
  it('asks once about each pod that it would erase, and about no other', async () => {
    const atRisk = [PROMETHEUS, withVolume('file'), { kind: 'Pod' }];
    const others = [withVolume('nothing'), withVolume('file', { replicas: 2 }), { kind: 'DaemonSet', emptyDir: 'db' }];
    const desk = await aDesk('1+0', [...atRisk, ...others]);

    const plan = await desk.ichor(`cluster rotate ${ETCD} --dry-run`);
    const refused = await desk.rotate(ETCD);

    expect([plan.code, refused.code, desk.fates().includes('replaced')], refused.text).toEqual([4, 4, false]);
    expect(refused.text).toMatch(/alder-0 \(emptyDir db\)/);
    expect(refused.text).toContain('Nothing was changed.');
    expect(refused.text).not.toContain('--skip-workload');
    const named = podsToGiveUp(desk.site, refused.text);
    expect(new Set(named)).toEqual(new Set(desk.apps.slice(0, 3).flatMap(({ pods }) => pods)));
    giveUp(desk.site, named);
    const { code, text } = await desk.rotate(ETCD);
    expect(code, text).toBe(0);
  });

  it.each([
    ['its workload is given up', { [SAFE_TO_EVICT]: 'true' }, '', 0],
    ['its workload is not safe to evict', { [SAFE_TO_EVICT]: 'false' }, '', 4],
    ['it has the skip annotation', { 'ichor.maesh.dev/skip-restart': 'true' }, '', 4],
    ['the spec skips it', {}, '--skip-workload apps/alder', 0],
    ['no node is drained', {}, '--drain never', 0],
    ['the secrets have leaked', {}, '--compromised', 0],
  ])('names the data if %s, and its dry run exits as the real one would', async (_what, annotations, flags, code) => {
    const desk = await aDesk('1+0', [PROMETHEUS]);
    desk.apps[0].annotations = annotations;

    const plan = await desk.ichor(`cluster rotate ${ETCD} --dry-run ${flags}`.trim());

    expect(plan.code, plan.text).toBe(code);
    expect(plan.text).toContain('A reboot erases the data of these pods: apps/alder-0 (emptyDir db)');
  });

  it('promises to keep only the pods that no reboot can end', async () => {
    const desk = await aDesk('1+1', [
      { ...PROMETHEUS, placement: 'pinned' },
      { ...PROMETHEUS, startsOn: ['w1'] },
    ]);
    expect(desk.apps.map(({ pods }) => pods[0].node)).toEqual(['cp1', 'w1']);
    giveUp(desk.site, desk.apps[0].pods);

    const { code, text } = await desk.ichor('cluster rotate --only etcd,kubernetes --dry-run');

    expect(code, text).toBe(0);
    expect(text).toMatch(/only their containers restart: apps\/birch\./);
  });

  it('stays pending as a TalosOperation, also behind a node that was off, and starts once answered', async () => {
    const managed = await aManagedSite('1+1', [{ ...PROMETHEUS, placement: 'pinned' }]);
    const { site } = managed;
    cutPower(site, site.world.find('w1'), 86_400);
    await managed.pass(120);
    await managed.create({ rotation: { targets: ['etcd', 'talos'] } });
    const blocked = await managed.until(({ message = '' }) => message.includes('w1'));
    expect(blocked.stage).toBe('Pending');
    restorePower(site, 'w1');

    const held = await managed.until(({ reason, stage }) => reason === REFUSED || stage !== 'Pending');
    expect([held.phase, held.reason, managed.fates()], held.message).toEqual(['Pending', REFUSED, [[0, 0, 0]]]);
    giveUp(site, podsToGiveUp(site, held.remedies[0].description));
    expect((await managed.until(({ stage }) => stage === 'Done')).stage).toBe('Done');
  });
});

describe('a policy whose rotation would erase data', () => {
  it('is not Ready, rotates its other secrets, and starts that rotation once the data is given up', async () => {
    const cluster = await aManagedCluster();
    const { world, management } = cluster;
    const { workloads } = world.kubernetes;
    workloads.add(world, { name: 'traefik', emptyDirs: [{ name: 'data', holds: 'file' }] });
    const pod = workloads.pods.find(({ app }) => app === 'traefik');
    const policies = objectsOf(management.client, ROTATION_POLICY, CLUSTER.namespace);
    async function statusAfter(ms: number) {
      await management.wait(ms);
      const { conditions, clusters } = (await policies.get('keys')).status;
      return {
        ready: conditions.find(({ type }) => type === 'Ready'),
        rotated: clusters[0].lastRuns.map(({ kind }) => kind),
      };
    }

    await cluster.policy({
      certificateAuthorities: { targets: ['etcd'], maxAge: '1h' },
      etcdEncryption: { provider: 'aescbc' },
    });

    const message = expect.stringContaining(`kubectl annotate pod -n default ${pod.name} ${SAFE_TO_EVICT}=true`);
    expect(await statusAfter(400_000)).toMatchObject({
      ready: { status: 'False', reason: REFUSED, message },
      rotated: ['etcdEncryption'],
    });
    expect(await cluster.operations.list()).toHaveLength(1);
    pod.annotations = { [SAFE_TO_EVICT]: 'true' };
    expect(await statusAfter(1_200_000)).toMatchObject({
      ready: { status: 'True' },
      rotated: expect.arrayContaining(['certificateAuthorities']),
    });
  });
});
