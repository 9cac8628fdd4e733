import { describe, expect, it } from 'vitest';
import { beginReboot } from '../../../internal/simulator/transitions.ts';
import { anApp, POLL, WATCH } from '../applications/builders.ts';
import { noWorseThanScript, timeOutages } from '../applications/checks/comparison.ts';
import { pass } from '../applications/hands.ts';
import { watch } from '../applications/run.ts';
import { rebootByScript } from '../applications/script.ts';
import { createApi } from '../applications/world/api.ts';
import { deletePod } from '../applications/world/kubelet.ts';
import type { AppSpec } from '../applications/world/model.ts';
import { cutPower } from '../applications/world/nodes.ts';
import { podObject } from '../applications/world/objects.ts';
import { createSite } from '../applications/world/site.ts';
import { createCluster } from '../journeys/cluster.ts';
import { POD_CONTAINERS } from '../ports/pod-containers.ts';

const SET = { kind: 'StatefulSet', replicas: 3 } as const;
const PINNED = { placement: 'pinned' } as const;

/** These applications on a control plane and a worker, with the test in Ichor's place. */
async function running(...specs: Partial<AppSpec>[]) {
  const world = await createCluster(1, { controlPlanes: 1, workers: 1, shape: 'typed', version: '1.14.1' });
  const site = await createSite(world, specs.map(anApp));
  const broken = new Set<string>();
  const { checks, scene } = watch(site, (rule) => broken.add(rule));
  const [plane] = world.planes();
  return {
    site,
    scene,
    checks,
    plane,
    app: site.apps[0],
    broken: () => [...broken],
    pass: (seconds: number) => pass(site, seconds),
    cordon(isCordoned = true, name = plane.name): void {
      world.find(name).node.unschedulable = isCordoned;
    },
    evict({ name }, query = {}): number {
      const path = `/api/v1/namespaces/apps/pods/${name}/eviction`;
      return createApi(site)(world, plane, { method: 'POST', path, query, body: {} }).status;
    },
    tell(hook: 'command' | 'reported' | 'exited' | 'interrupted' | 'helped', ...args: unknown[]): void {
      for (const check of checks) check[hook]?.(...args);
    },
    say(outcome: string, isFailing: boolean): void {
      const rows = [{ owner: 'apps/StatefulSet/alder', outcome, isFailing }];
      for (const check of checks) check.status?.({ rows, passes: !isFailing });
    },
    block(message: string): void {
      for (const check of checks) check.blocked?.({ message, remedies: [{ action: 'fix' }] });
    },
  };
}

describe('the world of applications', () => {
  it('starts a stopped container again in its pod, with the files of that time', async () => {
    const once = [{ ...WATCH, ca: 'never' }] as const;
    const { site, app, plane, pass } = await running({ containers: [once, once], sidecars: 1, ...PINNED });
    const [pod] = app.pods;
    const runtime = POD_CONTAINERS.get(site.world);
    const sidecar = () => podObject(pod).status.initContainerStatuses[0];
    const before = sidecar();
    const id = `apps/${pod.name}:c1:${before.containerID.replace('containerd://', '').slice(0, 12)}`;
    const statusOf = () => runtime.list(plane).find((each) => each.id === id).status;
    const { ca } = pod.run.files;
    Object.assign(pod.run.files, { ca: `${ca}\n`, syncedAt: site.world.clock.now() });

    expect(statusOf()).toBe('CONTAINER_RUNNING');
    runtime.stop(plane, id);
    expect([statusOf(), sidecar()], 'the kubelet has yet to notice').toEqual(['CONTAINER_EXITED', before]);
    await pass(5);
    expect(pod.isReady).toBe(false);
    runtime.stop(plane, id);
    await pass(15);

    expect([app.pods, pod.isReady, podObject(pod).status.containerStatuses[0].restartCount]).toEqual([[pod], true, 0]);
    expect(sidecar()).toMatchObject({ restartCount: 1, lastState: { terminated: before.state.running } });
    expect(sidecar().containerID).not.toBe(before.containerID);
    expect(pod.run.clients.map((client) => client.ca.value)).toEqual([ca, `${ca}\n`]);
  });

  it('keeps an annotation that is patched onto a pod', async () => {
    const { site, app, plane } = await running({});
    const path = `/api/v1/namespaces/apps/pods/${app.pods[0].name}`;
    const patch = { contentType: 'application/merge-patch+json', body: { metadata: { annotations: { a: 'b' } } } };
    const serve = createApi(site);
    serve(site.world, plane, { method: 'PATCH', path, query: {}, ...patch });

    expect(serve(site.world, plane, { method: 'GET', path, query: {} }).body.metadata.annotations).toEqual({ a: 'b' });
  });

  it('holds the only replica under maxUnavailable while it is unready, and evicts nothing in a dry run', async () => {
    const budget = { maxUnavailable: 1 };
    const { site, evict } = await running({ budget, past: 'sick-replica' }, { name: 'birch', budget });
    const [sick, well] = site.apps.map(({ pods }) => pods[0]);

    expect([evict(sick), evict(well, { dryRun: 'All' })]).toEqual([429, 201]);
    expect(well.isReady).toBe(true);
  });

  it.each([
    [false, ['alder-0']],
    [true, ['alder-0', 'alder-1']],
  ])('creates a pod beyond a broken one only in a parallel StatefulSet: %s', async (isParallel, names) => {
    const { app, evict, pass } = await running({ ...SET, replicas: 2, isParallel });
    app.pods[0].isBroken = true;
    evict(app.pods[1]);
    await pass(60);

    expect(app.pods.map(({ name }) => name)).toEqual(names);
  });

  it('ends a pod with its node, and leaves it beside its replacement', async () => {
    const { site, app, plane, pass } = await running(PINNED);
    const [old] = app.pods;
    beginReboot(site.world, plane);
    await pass(120);

    expect(app.finished).toEqual([old]);
    expect(podObject(old).status.phase).toMatch(/^(Succeeded|Failed)$/);
    expect(app.pods.map(({ uid, isReady }) => [uid === old.uid, isReady])).toEqual([[false, true]]);
  });

  it.each([
    [360, 360],
    [900, 600],
  ])('keeps a pod that needs %i s to stop for %i s of its ten minutes of grace', async (stop, seconds) => {
    const { site, app, evict, pass } = await running({ stop, graceSeconds: 600 });
    const [pod] = app.pods;
    evict(pod);
    const { deletionTimestamp, deletionGracePeriodSeconds } = podObject(pod).metadata;
    expect([Date.parse(deletionTimestamp) - site.world.clock.now(), deletionGracePeriodSeconds]).toEqual([
      600_000, 600,
    ]);

    await pass(seconds - 2);
    expect(app.pods).toContain(pod);
    await pass(4);
    expect(app.pods).not.toContain(pod);
  });

  it('keeps a pod that hangs until its node reboots', async () => {
    const { site, app, plane, evict, pass } = await running({ ...PINNED, stop: 'hangs' });
    const [pod] = app.pods;
    evict(pod);
    await pass(600);
    expect(app.pods).toContain(pod);

    beginReboot(site.world, plane);
    await pass(30);
    expect(app.pods).not.toContain(pod);
  });

  it('runs no container of a pod until its volume has left a node that is up', async () => {
    const spec = { kind: 'StatefulSet', detachSeconds: 10, startSeconds: 60, initSeconds: 30 } as const;
    const { site, app, cordon, evict, pass } = await running(spec);
    const machine = site.world.find(app.pods[0].node);
    function states(): string[] {
      const { initContainerStatuses, containerStatuses } = podObject(app.pods[0]).status;
      return [...initContainerStatuses, ...containerStatuses].flatMap(({ state }) => Object.keys(state));
    }
    cordon(true, machine.name);
    evict(app.pods[0]);
    await pass(8);
    cutPower(site, machine, 100);
    await pass(100);
    expect(states()).toEqual(['waiting', 'waiting']);

    await pass(35);
    expect(states()).toEqual(['running', 'waiting']);
    await pass(30);
    expect(states()).toEqual(['terminated', 'running']);
  });

  it('shows how long an old pod needed to start', async () => {
    const { app } = await running({ startSeconds: 120 });
    const { startTime, conditions } = podObject(app.pods[0]).status;

    expect(Date.parse(conditions[0].lastTransitionTime) - Date.parse(startTime)).toBe(120_000);
  });

  it('shows a crash loop as ready between its restarts', async () => {
    const { app, pass } = await running({ past: 'crash-loop' });
    const states = new Set<string>();
    for (let second = 0; second < 330; second += 10) {
      const [{ ready, state }] = podObject(app.pods[0]).status.containerStatuses;
      states.add(`${ready} ${state.waiting?.reason ?? 'running'}`);
      await pass(10);
    }

    expect([...states].sort()).toEqual(['false CrashLoopBackOff', 'true running']);
  });
});

describe('the checks of applications', () => {
  it('fail a lost majority, and an alarm that ends before the pods are back', async () => {
    const { app, evict, pass, broken, say } = await running({ ...SET, containers: [[WATCH]] });
    for (const pod of app.pods.slice(1)) evict(pod);
    await pass(2);
    say('Down', true);
    say('Working', false);

    expect(broken()).toEqual([
      'W1 a healthy workload keeps its majority',
      'W2 working means ready',
      'W3 an alarm stays',
    ]);
  });

  it('fail the eviction of a pod behind a broken one', async () => {
    const { app, evict, pass, broken } = await running({ ...SET, replicas: 5 });
    app.pods[0].isBroken = true;
    await pass(2);
    evict(app.pods[4]);

    expect(broken()).toEqual(['W1 a pod that nothing would create again keeps running']);
  });

  it('let a leader stop beside a standby, but not with it', async () => {
    const { site, app, broken } = await running({ replicas: 2, readiness: 'leader', strategy: 'Recreate' });
    deletePod(site, app.pods[0], 'eviction');
    expect(broken()).toEqual([]);

    deletePod(site, app.pods[1], 'eviction');
    expect(broken()).toEqual(['W1 a healthy workload keeps a pod that can lead']);
  });

  it('fail an alarm and a block for a healthy workload', async () => {
    const { block, broken, say } = await running({ ...SET, containers: [[WATCH]] });
    say('CutOff', true);
    block('waiting for alder');

    expect(broken()).toEqual(['W3 a healthy workload raises no alarm', 'W4 a healthy workload blocks nothing']);
  });

  it('fail a workload that stays unknown beside a call at its start', async () => {
    const { pass, broken, say } = await running({ containers: [[POLL, { ...POLL, calls: 'start' }]] });
    say('Unknown', false);
    expect(broken()).toEqual([]);

    await pass(800);
    say('Unknown', false);
    expect(broken()).toEqual(['W3 a workload that evidently works is not unknown']);
  });

  it('fail a block for a sick replica that is not in the way, but not one for a majority', async () => {
    const sick = { ...PINNED, past: 'sick-replica' } as const;
    const { block, broken } = await running({ ...sick, replicas: 2 }, { ...sick, ...SET, name: 'birch' });
    block('cp1: waiting for birch');
    expect(broken()).toEqual([]);

    block('cp1: waiting for alder');
    expect(broken()).toEqual(['W4 a block names its cause']);
  });

  it('fail a block for a healthy workload, even if it also names a node that is off', async () => {
    const { site, block, broken } = await running(PINNED);
    cutPower(site, site.world.find('w1'), 600);
    block('w1 is unreachable');
    expect(broken()).toEqual([]);

    block('w1 is unreachable, and alder has not come back');
    expect(broken()).toEqual(['W4 a healthy workload blocks nothing']);
  });

  it('fail a tied pod that waits while a pod stops slowly on another node', async () => {
    const slow = { name: 'birch', replicas: 2, placement: 'apart', stop: 100, graceSeconds: 120 } as const;
    const { site, app, cordon, evict, pass, broken } = await running(PINNED, slow);
    evict(site.apps[1].pods.find(({ node }) => node === 'w1'));
    cordon();
    evict(app.pods[0]);
    await pass(70);

    expect(broken()).toEqual(['W5 a tied pod is down for about the reboot']);
  });

  it('fail a drain that a budget ruled out, even if the node was given back', async () => {
    const { cordon, pass, block, broken } = await running({ ...PINNED, budget: { minAvailable: 1 } });
    for (const isCordoned of [true, false]) {
      cordon(isCordoned);
      await pass(2);
    }
    block('cp1: a budget holds alder');

    expect(broken()).toEqual(['W4 no drain begins that cannot end']);
  });

  it('fail a tied pod that waits for a node which does not reboot, and a block meanwhile', async () => {
    const degraded = { ...PINNED, name: 'birch', past: 'sick-replica', ...SET } as const;
    const { app, cordon, evict, pass, block, broken } = await running(PINNED, degraded);
    cordon();
    evict(app.pods[0]);
    await pass(50);
    expect(broken()).toEqual([]);

    await pass(20);
    block('cp1: waiting for birch');
    expect(broken()).toEqual([
      'W5 a tied pod is down for about the reboot',
      'W5 a block leaves nothing down for a cordon',
    ]);
  });

  it.each([
    [false, []],
    [true, ['W5 a pod that moves is down for about its start']],
  ])('fail a move only if the tied application that it needs was stopped first: %s', async (isStopped, rules) => {
    const { site, app, cordon, evict, pass, broken } = await running(PINNED, { name: 'birch', needs: 'alder' });
    const [mover] = site.apps[1].pods;
    cordon();
    if (isStopped) evict(app.pods[0]);
    cordon(true, mover.node);
    evict(mover);
    cordon(false, 'w1');
    await pass(80);

    expect(broken().filter((rule) => rule.includes('moves'))).toEqual(rules);
  });
});

describe('the comparison with a script', () => {
  it.each([
    [{ ...PINNED, stop: 'finalizer', heldSeconds: 600 }, true],
    [{ ...PINNED, stop: 'hangs' }, false],
    [{ ...PINNED, budget: { minAvailable: 1 } }, false],
  ] as const)('ends for %j: %s', async (spec, hasEnded) => {
    const { site, plane } = await running(spec);
    const { boot } = plane;

    expect(await rebootByScript(site, 2)).toBe(hasEnded);
    expect(plane.boot - boot).toBe(hasEnded ? 2 : 0);
  });

  it.each([
    [40, 'the rotation will block before it: alder', []],
    [40, '', ['W8 Ichor ends without help if the script does']],
    [120, 'the rotation will block before it: alder', ["W8 an outage is about as short as the script's"]],
  ])('judges a cordon of %i s, and help with a block after the plan "%s"', async (seconds, plan, rules) => {
    const [theirs, ours] = [await running(PINNED), await running(PINNED)];
    const script = timeOutages(theirs.site);
    theirs.site.onTick = script.tick;
    await rebootByScript(theirs.site, 1);
    const broken: string[] = [];
    const comparison = noWorseThanScript(Object.assign(ours.scene, { plan }), (rule) => broken.push(rule));
    ours.checks.push(comparison);

    ours.cordon();
    ours.evict(ours.app.pods[0]);
    await ours.pass(seconds);
    ours.tell('helped', { message: 'cp1: waiting for alder' });
    comparison.judge(script);

    expect(broken).toEqual(rules);
  });
});

describe('the checks of cordons', () => {
  it.each([
    [{}, 10],
    [PINNED, 2],
  ])('allow a node whose drains evict a pod like %j this many cordons: %i', async (spec, most) => {
    const { app, cordon, evict, pass, broken } = await running({ replicas: 40, ...spec });
    let count = 0;
    for (; broken().length === 0 && count < 20; count += 1) {
      cordon();
      await pass(2);
      evict(app.pods.find(({ node, isReady }) => node === 'cp1' && isReady));
      await pass(6);
      cordon(false);
      await pass(2);
    }

    expect([count - 1, broken()]).toEqual([most, ['W6 attempts are counted']]);
  });

  it.each([
    [true, []],
    [false, ['W4 a healthy workload blocks nothing']],
  ])('accept a block for spent attempts only after an interruption: %s', async (isInterrupted, rules) => {
    const { cordon, pass, tell, block, broken } = await running();
    for (const isCordoned of [true, false, true, false]) {
      cordon(isCordoned);
      await pass(2);
      if (isInterrupted) tell('interrupted');
    }
    block('cp1: Ichor stopped its drain twice');

    expect(broken()).toEqual(rules);
  });

  it.each([
    ['cluster rotate', ['W6 attempts are counted']],
    ['operation resume', []],
  ])('judge a third cordon after %s', async (line, rules) => {
    const { cordon, pass, tell, broken } = await running();
    for (const isCordoned of [true, false, true, false]) {
      cordon(isCordoned);
      await pass(2);
    }
    expect(broken()).toEqual([]);

    tell('command', line);
    cordon();
    await pass(2);
    expect(broken()).toEqual(rules);
  });

  it.each([
    [true, ['W7 a pause leaves no cordon', 'W7 a block leaves no cordon', 'W7 an exit leaves no cordon']],
    [false, []],
  ])('fail a cordon that Ichor leaves behind only if the node is up: %s', async (isUp, rules) => {
    const { site, plane, cordon, pass, tell, broken } = await running();
    cordon();
    if (!isUp) cutPower(site, plane, 600);
    tell('command', 'operation pause');
    await pass(70);
    tell('reported', 'blocked', 'w1 is unreachable');
    tell('exited', 13);

    expect(broken()).toEqual(rules);
  });

  it('fail a reboot within a grace period, and a cordon that outlasts the reboot', async () => {
    const { site, app, plane, cordon, evict, pass, broken } = await running({ ...PINNED, stop: 25 });
    cordon();
    evict(app.pods[0]);
    await pass(2);
    beginReboot(site.world, plane);
    await pass(120);

    expect(broken()).toContain('W1 an evicted pod gets its grace period');
    expect(broken()).toContain('W7 a rebooted node is released');
  });
});
