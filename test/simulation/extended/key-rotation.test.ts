import { describe, expect, it } from 'vitest';
import { KEY_STAGES, type KeyRotationSpec, pendingStatus, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { storageRulesOf } from '../../../internal/simulator/encryption.ts';
import {
  addSecrets,
  answer,
  createMint,
  createRandom,
  isApiServerReady,
  type SimMachine,
  storeConfiguration,
  storedObjects,
} from '../../../internal/simulator/index.ts';
import { layoutPatch, readLayout, renderLayout } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, signToken } from '../../../pkg/pki/index.ts';
import { schedule } from '../harness/happenings.ts';
import {
  type Checker,
  type Happening,
  KEY_CHECKERS,
  type Moment,
  type RunResult,
  run,
  type Scenario,
  singleFaults,
} from '../harness/index.ts';
import { keyRotation } from '../key-scenarios.ts';
import { failuresOf } from '../verdict.ts';

const mint = await createMint(2);
const OLD_SECRET = mint.bundle().bundle.secretboxEncryptionSecret?.expose() ?? '';

type Cluster = Pick<Moment, 'world' | 'store'>;

interface Story {
  readonly before?: (cluster: Cluster) => void;
  /** Hooks that run in order, once each, when the operation's `Stage Reason: message` matches their pattern. */
  readonly on?: readonly (readonly [RegExp, (cluster: Moment) => void])[];
  readonly end?: RunResult['end'];
}

function stateOf({ operation }: Pick<Moment, 'operation'>): string {
  return `${operation?.status.stage} ${operation?.status.reason}: ${operation?.status.message}`;
}

async function rotate(scenario: Scenario, { before, on = [], end = 'done' }: Story = {}): Promise<RunResult> {
  const left = [...on];
  const teller = (): Checker => ({
    property: 'story',
    check(moment) {
      if (left[0]?.[0].test(stateOf(moment))) left.shift()?.[1](moment);
      return undefined;
    },
  });
  const result = await run(scenario, {
    mint,
    checkers: [teller, ...KEY_CHECKERS],
    async beside(world, store) {
      addSecrets(world, 3);
      before?.({ world, store });
      await world.clock.sleep(60_000);
    },
  });
  expect({ end: result.end, violations: result.violations, left: left.map(([when]) => when) }, stateOf(result)).toEqual(
    { end, violations: [], left: [] },
  );
  return result;
}

function node({ world }: Cluster, name = 'cp1'): SimMachine {
  return world.find(name) ?? expect.unreachable(name);
}

function rulesOf(cluster: Cluster): string[] {
  return storageRulesOf(node(cluster).config).map(
    ({ resources, keys }) => `${resources}: ${keys.map(({ provider, name }) => `${provider}:${name}`).join(' ')}`,
  );
}

function call(cluster: Cluster, method: string, path: string, body?: object): void {
  const server = cluster.world.planes().find((machine) => isApiServerReady(cluster.world, machine)) ?? node(cluster);
  expect(
    answer(cluster.world, server, { method, path: `/api/v1/namespaces/default/${path}`, query: {}, body }).status,
  ).toBeLessThan(300);
}

function respec(change: KeyRotationSpec): (cluster: Cluster) => void {
  return ({ store }) =>
    store.edit('rotate', (each) => ({
      ...each,
      spec: { ...each.spec, keyRotation: { ...each.spec.keyRotation, ...change } },
    }));
}

function remove({ store, world }: Cluster): void {
  const deletionTimestamp = new Date(world.clock.now()).toISOString();
  store.edit('rotate', (each) => ({ ...each, metadata: { ...each.metadata, deletionTimestamp } }));
}

function addKeyByHand(cluster: Cluster, name: string, fill: number, at: number): void {
  const machine = node(cluster, name);
  const key = createEncryptionKey('secretbox', 'key3', (length) => Buffer.alloc(length, fill));
  const layout = readLayout(machine.config, name).map((rule) => ({
    ...rule,
    ciphers: rule.ciphers.toSpliced(at, 0, key),
  }));
  storeConfiguration(cluster.world, machine, renderLayout(machine.config, layout, name), { staged: false });
}

function happen({ world, store, budget }: Moment, happening: Happening): void {
  schedule(world, store, 'rotate', [happening], budget.note);
}

function revert(cluster: Moment, machine: string, writes = false): void {
  happen(cluster, { at: 0, what: 'revert', machine, steps: 9, writes });
}

function applies({ calls }: RunResult): string[] {
  return calls.filter((each) => each.startsWith('ApplyConfiguration'));
}

/** The Secrets in etcd. This leaves out Ichor's history ConfigMap, which is not encrypted. */
const storedSecrets = (world) => storedObjects(world).filter(({ resource }) => resource.plural === 'secrets');

describe('a key rotation', () => {
  it.each(['typed', 'legacy'] as const)('replaces the etcd and service-account keys (%s config)', async (shape) => {
    const result = await rotate({ ...keyRotation('3+1'), shape });
    const { status } = TalosOperation.parse(result.operation);
    const { bundle } = result.store.document;
    const secret = bundle.secretboxEncryptionSecret?.expose();

    expect(secret).not.toBe(OLD_SECRET);
    expect(bundle.serviceAccount.fingerprint).not.toBe(result.world.bundle.serviceAccount.fingerprint);
    for (const { key, name } of storedSecrets(result.world)) {
      expect(key).toEqual({ provider: 'secretbox', name: 'key2', secret });
      expect(name).not.toContain('ichor');
    }
    expect(applies(result)).toHaveLength(15);
    expect([...new Set(result.store.audit.map(({ stage }) => stage))]).toEqual(KEY_STAGES);
    expect(result.store.texts.get('retired-keys.yaml')).toContain(OLD_SECRET);
    expect(status.keyRotation).toMatchObject({
      needsPatch: false,
      history: [{ state: 'Completed', to: status.keyRotation?.activeKey }],
    });
    expect(status.conditions).toContainEqual(
      expect.objectContaining({ type: 'EtcdDataEncryptionUpToDate', status: 'True' }),
    );
  });

  it('can switch to aesgcm and start encrypting ConfigMaps, and saves those settings as a config patch', async () => {
    const result = await rotate(
      keyRotation('3+0', { provider: 'aesgcm', keyName: 'next', resources: ['configmaps'] }),
      {
        before: (cluster) => call(cluster, 'POST', 'configmaps', { metadata: { name: 'plain' } }),
      },
    );

    expect(storedObjects(result.world).find(({ name }) => name === 'plain')?.key.provider).toBe('aesgcm');
    expect(result.store.texts.get('encryption-patch.yaml')).toMatch(/aesgcm.*name: next.*configmaps/s);
    expect(applies(result)).toHaveLength(9);
  });

  it('moves to a KMS provider', async () => {
    const result = await rotate(keyRotation('1+0', { kms: { name: 'vault', endpoint: 'unix:///@vault' } }));
    expect(new Set(storedSecrets(result.world).map(({ key }) => key.provider))).toEqual(new Set(['kms']));
  });

  it.each([
    [
      'a new key, and retains the old one',
      btoa('n'.repeat(32)),
      { keyName: 'r2', retainKeys: 1 },
      'secretbox:r2 secretbox:key2',
    ],
    ['the current key for another resource', OLD_SECRET, { resources: ['configmaps'] }, 'configmaps: secretbox:key2'],
  ])('takes its key from a keyFrom document that supplies %s', async (_what, secret, spec, rule) => {
    const result = await rotate(keyRotation('1+0', { ...spec, keyFrom: { document: 'mine.yaml' } }), {
      before: ({ store }) => store.texts.set('mine.yaml', `secret: ${secret}`),
    });
    expect(rulesOf(result).join()).toContain(rule);
    expect(result.store.document.bundle.secretboxEncryptionSecret?.expose()).toBe(secret);
  });

  it('finishes a cluster that was left half-rotated by hand', async () => {
    const result = await rotate(keyRotation('3+0', {}), {
      before(cluster) {
        for (const name of ['cp1', 'cp2', 'cp3']) addKeyByHand(cluster, name, 9, name === 'cp2' ? 0 : 1);
      },
    });
    expect(result.store.texts.get('retired-keys.yaml')).toContain('key3');
  });

  it('adds a key that is in the store but on no node, as after a restore, to the retired keys', async () => {
    const newer = createEncryptionKey('aesgcm', 'newer');
    const patch = layoutPatch([{ resources: ['secrets'], ciphers: [newer] }]);
    const result = await rotate(keyRotation('1+0', {}), {
      before: ({ store }) => store.texts.set('encryption-patch.yaml', patch),
    });
    expect(result.store.texts.get('retired-keys.yaml')).toContain(newer.secret.expose());
  });

  it('accepts a new key name in the spec while waiting for approval, but not once in Issuing', async () => {
    const result = await rotate(keyRotation('3+0', { keyName: 'wrong', awaitApproval: true }), {
      on: [
        [/WaitingApproval/, respec({ keyName: 'right' })],
        [/ReadOnlyDeploy/, respec({ awaitApproval: false })],
        [/^Issuing/, respec({ keyName: 'late' })],
      ],
    });
    expect(rulesOf(result).join()).not.toMatch(/wrong|late|key2/);
    expect(result.operation?.status.keyRotation?.history).toMatchObject([
      { state: 'Completed', to: { name: 'right' } },
      { state: 'Interrupted', to: { name: 'wrong' } },
    ]);
  });

  it('completes despite one injected fault, in each of ten sampled runs', async () => {
    const scenario = keyRotation('1+0');
    const plans = singleFaults((await run(scenario, { mint, checkers: [] })).calls);
    const random = createRandom(1, 'keys');
    for (const faults of Array.from({ length: 10 }, () => random.pick(plans))) {
      const faulty = { ...scenario, faults };
      expect(failuresOf(faulty, await run(faulty, { mint, checkers: KEY_CHECKERS }))).toEqual([]);
    }
  });
});

describe('the preflight of a key rotation', () => {
  const conflicting = (cluster: Cluster): void => {
    addKeyByHand(cluster, 'cp1', 8, 1);
    addKeyByHand(cluster, 'cp2', 9, 1);
  };

  it.each<[string, Scenario, Story]>([
    [
      'KeyOverlapUnsupported: cp1 runs Talos 1.13.2',
      { ...keyRotation('1+0'), talosVersion: '1.13.2', shape: 'legacy' },
      {},
    ],
    [
      'KeyConflict: secretbox:key3 names one key in cp1 and a different key in cp2',
      keyRotation('3+0'),
      { before: conflicting },
    ],
    ['KeyConflict: absent.yaml', keyRotation('1+0', { keyFrom: { document: 'absent.yaml' } }), {}],
  ])('blocks and changes nothing when it finds %s', async (state, scenario, story) => {
    const result = await rotate(scenario, { ...story, end: 'blocked' });
    expect(stateOf(result)).toContain(`Pending ${state}`);
    expect(new Set(result.calls)).toEqual(new Set(['store status']));
  });
});

describe("deleting a key rotation's operation", () => {
  it('restores the old keys if the rotation is in Accepting', async () => {
    const result = await rotate(keyRotation('3+0'), { on: [[/^Accepting.* on cp2/, remove]], end: 'gone' });
    for (const { config, view } of result.world.planes()) {
      expect(storageRulesOf(config)).toEqual(storageRulesOf(node(result, 'cp3').config));
      expect(view.serviceAccount?.accepted).toEqual([]);
    }
    expect(applies(result)).toHaveLength(4);
    expect([...result.store.texts.keys()]).toEqual(['cluster-history.yaml']);
  });

  it('takes effect only after the rotation has finished, if it has reached Issuing', async () => {
    const result = await rotate(keyRotation('1+0'), { on: [[/^Issuing/, remove]], end: 'gone' });
    expect(result.store.document.bundle.secretboxEncryptionSecret?.expose()).not.toBe(OLD_SECRET);
  });
});

describe('the old encryption key in a key rotation', () => {
  it('is used by ichor etcd reencrypt to recover a Secret written in Finalizing by a node with a pre-rotation config', async () => {
    const result = await rotate(
      { ...keyRotation('3+0', {}), operator: 'ordinary' },
      {
        on: [[/^Finalizing.*final name on cp1/, (cluster) => revert(cluster, 'cp3', true)]],
      },
    );
    expect(result.helped).toBe('etcd reencrypt (ObjectUnreadable)');
  });

  it('causes a second rewrite of the stored objects if a Secret is still encrypted with that key in Dropping', async () => {
    const old = { provider: 'secretbox', name: 'key2', secret: OLD_SECRET };
    const { store } = await rotate(keyRotation('1+0', {}), {
      on: [[/^Dropping/, ({ world }) => addSecrets(world, 1, old)]],
    });
    expect(store.audit).toContainEqual(expect.objectContaining({ stage: 'Dropping', effect: 'rewrite-objects' }));
  });

  it('encrypts no object in the end, even if a node returns to its old config during Dropping', async () => {
    const result = await rotate(keyRotation('3+0', {}), {
      on: [[/^Dropping.* on cp1/, (cluster) => revert(cluster, 'cp3')]],
    });
    expect(storedObjects(result.world).map(({ key }) => key.secret)).not.toContain(OLD_SECRET);
  });

  it("is replaced safely if a node returns to its old config while Finalizing removes the new key's temporary name", async () => {
    await rotate(keyRotation('3+0', {}), {
      on: [[/^Finalizing.*temporary key name on cp2/, (cluster) => revert(cluster, 'cp3')]],
    });
  });

  it.each(['Issuing', 'Dropping', 'Finalizing'])(
    'is replaced by a single new key even if the operation is recreated in %s',
    async (stage) => {
      const recreate = ({ store }: Cluster): void =>
        store.edit('rotate', (each) => ({
          ...each,
          metadata: { ...each.metadata, uid: 'another' },
          status: pendingStatus(),
        }));
      const { calls } = await rotate(keyRotation('3+0', {}), { on: [[new RegExp(`^${stage}.*cp2: `), recreate]] });
      expect(calls.filter((each) => each === 'store keyrotation.yaml')).toHaveLength(1);
    },
  );
});

describe('the old service-account key in a key rotation', () => {
  const scenario = keyRotation('1+1', { targets: ['service-account'] });

  it('is accepted for over an hour after the new key starts signing, unless the workloads are restarted', async () => {
    const unlimited = { ...scenario, settings: {}, happenings: [{ at: 4_500_000, what: 'leader' }] } as const;
    expect((await rotate(unlimited)).took).toBeGreaterThan(3_907_000);
    expect((await rotate({ ...unlimited, spec: { ...scenario.spec, restartWorkloads: 'Rolling' } })).took).toBeLessThan(
      600_000,
    );
  });

  it('is accepted until kube-proxy and CoreDNS have restarted', async () => {
    const { store } = await rotate({ ...scenario, spec: { ...scenario.spec, restartWorkloads: 'System' } });
    const restarts = store.audit.filter(({ effect, phase }) => effect === 'restart-workload' && phase === 'before');
    expect(restarts.map(({ stage, message }) => `${stage} ${message.split(':')[0]}`)).toEqual([
      'Rewriting kube-system/DaemonSet/kube-proxy',
      'Rewriting kube-system/Deployment/coredns',
    ]);
  });

  it('is accepted for as long as a Secret holds a token signed with that key', async () => {
    const stringData = { token: signToken({}, mint.bundle().bundle.serviceAccount).expose() };
    const result = await rotate(scenario, {
      before: (cluster) =>
        call(cluster, 'POST', 'secrets', {
          metadata: { name: 'ci' },
          type: 'kubernetes.io/service-account-token',
          stringData,
        }),
      on: [[/^Rewriting OldTokensInUse.*default\/ci/, (cluster) => call(cluster, 'DELETE', 'secrets/ci')]],
    });
    expect(applies(result)).toHaveLength(3);
  });
});

describe('during a key rotation', () => {
  it('a control plane that joins gets the new key too', async () => {
    const happenings = [{ at: 5_000, what: 'join', name: 'cp4', role: 'controlplane' }] as const;
    const { world } = await rotate({ ...keyRotation('3+0', {}), happenings });
    const keys = world.planes().map(({ plane }) => plane.apiServer.storageKeys);
    expect(keys).toEqual(Array(4).fill(keys[0]));
  });

  it('a control plane can be retired only once it is unreachable, and the rotation then finishes without it', async () => {
    const { world } = await rotate(keyRotation('3+0'), {
      on: [
        [/^Issuing/, respec({ retiredNodes: ['cp2'] })],
        [/RetireRefused.*still answers/, (cluster) => happen(cluster, { at: 0, what: 'lose', machine: 'cp2' })],
      ],
    });
    expect(world.etcd.members).toHaveLength(2);
  });
});
