import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { aCa } from '../../../test/builders/certificates.ts';
import { aLane, type LaneWorld, rotateEtcdWell, type Script } from '../../../test/builders/lane.ts';
import { aSnapshot } from '../../../test/builders/snapshot.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { createChecks } from '../checks.ts';
import { endpointsInTalosconfig } from '../endpoints.ts';
import { type LaneContext, NotDone, type Step } from '../model.ts';
import { after } from './after.ts';
import { aggregator } from './aggregator.ts';
import { all } from './all.ts';
import { before } from './before.ts';
import { etcd, etcdAfter } from './etcd.ts';
import { handOff } from './hand-off.ts';
import { machineOff } from './machine-off.ts';
import { watchOldSecrets } from './old-secrets.ts';

/** Runs a step and returns the names of its failed checks. */
async function failures(step: Step, context: LaneContext): Promise<string[]> {
  const checks = createChecks();
  await step.run(context, checks);
  assert.ok(checks.list.length > 0, 'a step without checks proves nothing');
  return [...checks.list.filter((check) => !check.ok).map((check) => check.what), ...checks.unobserved];
}

/** Runs a step and returns its failed checks, and those that it missed. */
async function verdicts(step: Step, context: LaneContext) {
  const checks = createChecks();
  await step.run(context, checks);
  return { failed: checks.list.filter(({ ok }) => !ok).map(({ what }) => what), missed: checks.unobserved };
}

/** A temporary folder with the bundle that a step reads. */
async function aFolder(): Promise<{ path: string } & AsyncDisposable> {
  const path = await mkdtemp(join(tmpdir(), 'ichor-lane-'));
  await writeFile(join(path, 'secrets.yaml'), bundleFixture('secrets-v1.14.txt'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

const rotateEtcd: Script = async (_args, world, run) => {
  await rotateEtcdWell(world, run);
  return 0;
};

/** The output of `operation list -o json` for one operation in this phase, with an earlier phase in its history. */
const listOf = (phase: string): string =>
  JSON.stringify({
    items: [{ metadata: { name: 'rotate-1' }, status: { phase, history: [{ phase: 'Pending' }, { phase }] } }],
  });

describe('the `ichor cluster verify` step that rotates the etcd CA', () => {
  it('passes every check for a correct rotation', async () => {
    const { context } = aLane(rotateEtcd);

    assert.deepEqual(await failures(etcd, context), []);
  });

  it.each([
    [undefined, 'v1.15.0', 0, 'cp1, cp2, cp3'],
    ['needed', 'v1.15.0', 0, 'cp1, cp2, cp3'],
    ['always', 'v1.15.0', 3, undefined],
    [undefined, 'v1.14.1', 3, undefined],
  ])('with --reboots %s on %s, fails %i checks of a rotation without reboots', async (reboots, talos, ...expected) => {
    const checks = createChecks();
    const { context } = aLane(async (args, world, run) => {
      await rotateEtcdWell(world, run, false);
      return (args.includes('--reboots') ? args.at(-1) : undefined) === reboots ? 0 : 2;
    });
    const machines = context.machines.map((each) => ({ ...each, talos }));

    await etcd.run({ ...context, machines, reboots }, checks);

    const failed = checks.list.filter(({ ok }) => !ok).length;
    assert.deepEqual([failed, checks.figures['spared by --reboots needed']], expected);
  });

  it('write no snapshot under a cluster secret that could be guessed, and fail nothing for that', async () => {
    await using folder = await aFolder();
    const lane = aLane(rotateEtcd, { reports: folder.path }).context;
    const bundle = { ...(await lane.bundle()), clusterSecret: Secret.of('cluster-secret', 'changeme') };
    const context = { ...lane, bundle: async () => bundle };
    const checks = createChecks();

    await before.run(context, checks);
    await etcd.run(context, checks);
    await etcdAfter.run(context, checks);

    assert.deepEqual(
      checks.list.filter(({ ok }) => !ok),
      [],
    );
    assert.match(checks.unobserved.join(), /snapshot.*cluster\.secret/);
    assert.deepEqual(await readdir(folder.path), ['secrets.yaml']);
  });

  it('detect an unchanged CA, a missing ConfigMap and a snapshot that the bundle no longer decrypts', async () => {
    await using folder = await aFolder();
    const { context, world } = aLane(async () => 0, { reports: folder.path });
    await before.run(context, createChecks());
    world.configMaps.clear();
    world.leafByFirst = false;
    const { bundle } = await openBundle(bundleFixture('secrets-v1.9.txt'), { path: 'another cluster' });

    const failed = await failures(etcdAfter, { ...context, bundle: async () => bundle });

    for (const expected of [
      'etcdrootsecret of cp1 holds one CA, which is not the old one',
      'the new CA signed the certificate that Talos gives etcd on cp1',
      'the test ConfigMap is still readable',
      'the current bundle decrypts the earlier snapshot',
    ]) {
      assert.ok(failed.includes(expected), failed.join('\n'));
    }
  });
});

describe('the `ichor cluster verify` step that rotates the aggregator CA', () => {
  function rotateFront(change: (world: LaneWorld) => void = () => undefined): Script {
    return async (_args, world) => {
      await world.looks();
      world.requestHeader = ['front-old', 'front-new'];
      change(world);
      await world.looks(3);
      world.requestHeader = ['front-new'];
      world.extensions = world.extensions.map((each) => ({ ...each, available: true }));
      return 0;
    };
  }

  it('passes if the request header CA list holds the old and new CA together, and then only the new CA', async () => {
    const { context, world } = aLane(rotateFront());
    world.extensions = [{ name: 'v1beta1.metrics.k8s.io', available: true, message: '' }];
    world.metrics = 4;

    assert.deepEqual(await failures(aggregator, context), []);
  });

  it.each([
    ['recover late', 20, []],
    ['never recover', Number.POSITIVE_INFINITY, ['node metrics are available afterwards']],
  ])('waits for node metrics that %s', async (_name, reads, failed) => {
    const { context, world } = aLane(rotateFront());
    let late = 0;
    async function nodeMetrics() {
      if (world.requestHeader.join() === 'front-new' && late++ < reads) throw new Error('503');
      return 4;
    }

    assert.deepEqual(
      await failures(aggregator, { ...context, readings: { ...context.readings, nodeMetrics } }),
      failed,
    );
  });

  /** A rotation that publishes these CAs in Accepting, and goes on at once unless it is paused. */
  function publishing(cas, heeds = true): Script {
    return async (_args, world) => {
      world.requestHeader = cas;
      await world.effect({ stage: 'Issuing', effect: 'apply-config', machine: 'cp1' });
      if (heeds) await world.held();
      world.requestHeader = ['front-new'];
      await world.effect({ stage: 'Dropping', effect: 'apply-config', machine: 'cp1' });
      return 0;
    };
  }
  const BOTH = 'requestheader-client-ca-file held the old and the new CA together';

  it.each([
    [['front-old', 'front-new'], []],
    [['front-old'], [BOTH]],
    [['front-new'], [BOTH]],
    [['front-old', 'another'], [BOTH]],
  ])('judges the CAs %j, which it reads while the rotation is paused', async (cas, failed) => {
    assert.deepEqual(await verdicts(aggregator, aLane(publishing(cas)).context), { failed, missed: [] });
  });

  it('is incomplete if it never saw both CAs, whatever the audit log says', async () => {
    const { failed, missed } = await verdicts(aggregator, aLane(publishing(['front-old'], false)).context);

    assert.deepEqual(failed, []);
    assert.match(missed.join(), /together/);
  });

  it('fails if the old aggregator CA was never replaced', async () => {
    assert.deepEqual((await verdicts(aggregator, aLane(async () => 0).context)).failed, [
      'requestheader-client-ca-file holds only the new CA when the rotation completes',
    ]);
  });

  it.each([
    ['is unavailable', [{ name: 'metrics', available: false }]],
    ['is not listed', []],
  ])('fails if an extension API %s for minutes', async (_name, during) => {
    const { context, world } = aLane(async (args, _world, run) => {
      const { extensions } = world;
      world.extensions = during;
      await world.looks(200);
      world.extensions = extensions;
      return rotateFront()(args, world, run);
    });
    world.extensions = [{ name: 'metrics', available: true, message: '' }];

    assert.deepEqual(await failures(aggregator, context), [
      'the API metrics stays available while API servers restart',
    ]);
  });
});

describe('the "hand-off" step of `ichor cluster verify`', () => {
  it('rotates with a single endpoint in the talosconfig, and restores the other endpoints afterwards', async () => {
    await using folder = await aFolder();
    const path = join(folder.path, 'talosconfig');
    await writeFile(
      path,
      await aTalosconfig(await aCa('talos', { now: Date.now() }), Date.now(), { endpoints: ['10.5.0.2', '10.5.0.3'] }),
    );
    let during: readonly string[] = [];
    const { context } = aLane(
      async (args, _world, run) => {
        if (args[0] === 'cluster' && args[1] === 'rotate') {
          const { context: name, contexts } = parseTalosconfig(await readFile(path, 'utf8'), path);
          during = contexts[name]?.endpoints ?? [];
          run.print('Hand-off complete. The new credentials are talosconfig and kubeconfig');
        }
        return 0;
      },
      { changeEndpoints: endpointsInTalosconfig(path, 'home') },
    );

    const failed = await failures(handOff, context);

    const { context: name, contexts } = parseTalosconfig(await readFile(path, 'utf8'), path);
    assert.deepEqual([failed, during, contexts[name]?.endpoints], [[], ['10.5.0.2'], ['10.5.0.2', '10.5.0.3']]);
  });
});

it('fails the hand-off step if ichor reports success and the old CAs still work', async () => {
  const { context } = aLane(async (_args, _world, run) => {
    run.print('Hand-off complete');
    return 0;
  });
  const trySecrets = async (_machine, { targets }) =>
    targets.map((target) => ({ target, where: 'cp1', outcome: 'works' }));

  const { failed } = await verdicts(handOff, { ...context, readings: { ...context.readings, trySecrets } });

  assert.deepEqual(
    failed.map((what) => what.split(':')[0]),
    ['talos', 'kubernetes'],
  );
});

it.each([
  [etcd, 'never', /^(?!.*workload)/],
  [aggregator, 'never', /^(?!.*workload)/],
  [handOff, 'needed', /restarts the workloads that use the Kubernetes API/],
  [all, 'rolling', /restarts every kubelet and workload/],
])('names the restart policy of step %#, as its prompt describes it', async (step, policy, prompt) => {
  const commands = [];
  const { context } = aLane(async (args) => commands.push(args.join(' ')));

  await step.run(context, createChecks());

  assert.ok(commands[0].includes(`--restart-policy ${policy}`), commands[0]);
  assert.match(step.disturbs, prompt);
});

it('deletes nothing if no test ConfigMap was written', async () => {
  const { context } = aLane(async () => 0);
  const readings = { ...context.readings, deleteConfigMap: () => assert.fail('deleted') };

  await assert.rejects(after.run({ ...context, readings }, createChecks()), NotDone);
});

it('fails the first step if a Node is gone, or the ConfigMap was not stored', async () => {
  await using folder = await aFolder();
  const { context } = aLane(async () => 0, { reports: folder.path });
  const nodes = async () => (await context.readings.nodes()).slice(1);
  const readings = { ...context.readings, nodes, createConfigMap: async () => undefined };

  assert.match(
    (await failures(before, { ...context, readings })).join(),
    /^every Node is Ready.*,a ConfigMap was written$/,
  );
});

describe('the `ichor cluster verify` step that powers off a control plane', () => {
  const powerOf = ({ world }) => ({ off: async (name) => world.silent.push(name), on: async () => world.silent.pop() });

  it('starts no rotation if the node still runs', async () => {
    const { context } = aLane(() => assert.fail('ichor ran'));
    const power = { off: async () => undefined, on: async () => undefined };

    assert.deepEqual(await failures(machineOff, { ...context, power }), ['cp3 is off']);
  });

  const refuse: Script = async (args, _world, run) => {
    run.print(args[0] === 'cluster' ? 'error: cp3 does not answer' : listOf('Completed'));
    return args[0] === 'cluster' ? 4 : 0;
  };
  it('passes if ichor refuses to rotate while a control plane is powered off', async () => {
    const { context, world } = aLane(refuse);
    const power = {
      off: async (machine: string) => {
        world.silent.push(machine);
      },
      on: async (machine: string) => {
        world.silent = world.silent.filter((name) => name !== machine);
      },
    };

    assert.deepEqual(await failures(machineOff, { ...context, power }), []);
  });

  it('fails if only a notice names the node, and the error has another cause', async () => {
    const lane = aLane(async (args, world, run) => {
      if (args[0] !== 'cluster') return await refuse(args, world, run);
      run.print('waiting for the Talos API of cp3...');
      run.print('error: the bundle is out of date');
      return 4;
    });

    const found = await failures(machineOff, { ...lane.context, power: powerOf(lane) });

    assert.ok(found.includes('the error names the node'), found.join('\n'));
  });

  it('fails if ichor starts a rotation while the node is off, and still powers the node back on', async () => {
    const { context, world } = aLane(async () => 0);
    const power = {
      off: async (machine: string) => {
        world.silent.push(machine);
      },
      on: async () => {
        world.silent = [];
      },
    };

    const found = await failures(machineOff, { ...context, power });

    assert.ok(found.includes('ichor refuses to start'), found.join('\n'));
    assert.deepEqual(world.silent, []);
  });

  for (const phase of ['Pending', 'InProgress', 'Paused']) {
    it(`fails if the refused rotation leaves an operation behind in phase ${phase}`, async () => {
      const lane = aLane(async (args, world, run) => {
        if (args[0] === 'cluster') return await refuse(args, world, run);
        run.print(listOf(phase));
        return 0;
      });

      const found = await failures(machineOff, { ...lane.context, power: powerOf(lane) });

      assert.ok(found.includes('no operation is left'), found.join('\n'));
    });
  }

  it('is skipped if there are no commands to power a node off and on', async () => {
    const { context } = aLane(refuse);

    await assert.rejects(machineOff.run(context, createChecks()), NotDone);
  });
});

describe('the `ichor cluster verify` check that a rotation revoked an old secret', () => {
  /** Runs the check, given how a server answers the old secret before and after the rotation, and the new secret. */
  async function found(...outcomes) {
    const { context, world } = aLane(rotateEtcd);
    // An unclear answer is asked for again.
    const answers = outcomes.flatMap((each) => (each === 'unknown' ? [each, each] : each.split(', ')));
    const trySecrets = async () => [{ target: 'etcd', where: 'etcd on cp1', outcome: answers.shift() }];
    const lane = { ...context, machines: world.machines.slice(0, 1), readings: { ...context.readings, trySecrets } };
    const checks = createChecks();
    await (await watchOldSecrets(lane, ['etcd']))(checks);
    return [
      ...checks.list.map((each) => `${each.ok} ${each.found}`),
      ...checks.unobserved.map((text) => `missed ${text.split('does ')[1]}`),
    ];
  }

  it.each([
    ['works', 'refused', 'works', 'true etcd on cp1'],
    ['works', 'works', 'works', 'false the old one works at etcd on cp1'],
    ['works', 'unknown', 'works', 'missed (no clear answer from etcd on cp1)'],
    ['works', 'unknown, refused', 'works', 'true etcd on cp1'],
    ['works', 'refused', 'unknown', 'missed (no clear answer from etcd on cp1)'],
    ['works', 'refused', 'refused', 'false the new one fails at etcd on cp1'],
    ['unknown', 'unknown', 'unknown', 'missed (no clear answer from etcd on cp1)'],
  ])(
    'passes only if the old secret stops working and the new one works (old before: %s, old after: %s, new: %s)',
    async (before, after, control, expected) => {
      assert.deepEqual(await found(before, after, control), [expected]);
    },
  );
});

describe('the "all" step of `ichor cluster verify`', () => {
  it.each([
    ['an abort in Dropping that is refused', {}, []],
    ['an abort that comes too late', { code: 9 }, ['an abort in Dropping is refused (the rotation had ended)']],
    ['an abort in Dropping that is accepted', { code: 0 }, ['an abort in Dropping is refused']],
    ['a decryption that gives other data', { database: 'other' }, ['ichor decrypts the earlier snapshot']],
    [
      'an aggregator CA that stays',
      { front: 'front-old' },
      ['requestheader-client-ca-file holds only the new CA when the rotation completes'],
    ],
  ])('judges %s', async (_name, { code = 4, database = 'the database', front = 'front-new' }, failed) => {
    await using folder = await aFolder();
    const deletions: string[] = [];
    const { context, world } = aLane(
      async (args, _world, run) => {
        const command = args.slice(0, 2).join(' ');
        if (command === 'operation abort') {
          deletions.push(world.trail.at(-1)?.stage ?? '');
          return code;
        }
        if (command === 'etcd backup') return writeFile(args.at(-1), aSnapshot(database)).then(() => 0);
        if (command === 'cluster bundle-export') {
          run.print(Buffer.from(bundleFixture('secrets-v1.14.txt')).toString());
          return 0;
        }
        await rotateEtcdWell(world, run);
        world.requestHeader = [front];
        return 0;
      },
      { reports: folder.path },
    );
    await before.run(context, createChecks());

    assert.deepEqual(await failures(all, context), failed);
    assert.deepEqual(deletions, ['Dropping']);
  });
});
