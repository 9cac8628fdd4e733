import { describe, expect, it } from 'vitest';
import {
  KEY_TARGETS,
  type KeyRotationSpec,
  type KeyRotationStatus,
  type KeyStage,
} from '../../../api/v1alpha1/index.ts';
import { layoutDigest } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, type Fingerprint } from '../../../pkg/pki/index.ts';
import { ago, anObservation } from '../../../test/builders/rotation.ts';
import { DEFAULT_FLAGS } from '../../../test/builders/server-flags.ts';
import { decide } from '../decide.ts';
import { whyNotRetirable } from '../membership/retire.ts';
import { keyContextOf } from '../tracks.ts';
import type { KeyMachine, KeyObservation, NodeKeys, ServerKeys, TokenHolder } from './observation.ts';
import { PLACEHOLDER } from './preflight.ts';
import { layoutAt, planRoute, routeRequest } from './route.ts';
import { memberOf } from './versions.ts';

const [OLD, NEW] = ['old' as Fingerprint, 'new' as Fingerprint];
const route = planRoute(
  [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', 'key2')] }],
  {},
  { secret: PLACEHOLDER, readKeys: [] },
);
const TARGET = {
  provider: 'secretbox',
  name: 'key2',
  fingerprint: '66687aadf862bd776c8fc18b8e9f8e20089714856ee233b3902a591d0d5f2925',
};
const SIGNERS = { Before: [OLD], Add: [OLD, NEW], Promote: [NEW, OLD], Remove: [NEW] } as const;

function keysAt(position: keyof typeof SIGNERS, server: Partial<ServerKeys> = {}, of = route): NodeKeys {
  const layout = layoutAt(of, position);
  const [issuer, ...accepted] = SIGNERS[position];
  return {
    layout,
    layoutDigest: layoutDigest(layout),
    digest: position,
    serviceAccount: { shape: 'typed', issuer, accepted, issuerUrl: undefined },
    externalIssuer: undefined,
    flags: DEFAULT_FLAGS,
    file: { known: true, value: { hash: position, layoutDigest: layoutDigest(layout) } },
    server: {
      known: true,
      value: {
        version: 'v1.36.3',
        startedAt: 100,
        configHash: position,
        staleTokens: 0,
        tokenKeys: SIGNERS[position],
        ...server,
      },
    },
  };
}

/** Three healthy control planes; cp1 has the keys `first`, and the others `rest`. */
function seen(
  stage: KeyStage,
  [first, rest]: [NodeKeys, NodeKeys],
  status: Partial<KeyRotationStatus> = {},
  spec: KeyRotationSpec = {},
  planned = route,
): KeyObservation {
  const { operation, ...base } = anObservation({ controlPlanes: 3, workers: 0 });
  const common = { targets: [...KEY_TARGETS], serviceAccount: { old: OLD, new: NEW } };
  const encryption = {
    route: planned,
    request: routeRequest(planned === route ? {} : spec),
    origins: [],
    superseded: [],
  };
  const keyRotation: KeyRotationStatus = {
    ...common,
    targetKey: TARGET,
    applied: [],
    inFlight: [],
    history: [],
    stageStartedAt: ago(5),
    ...status,
  };
  const observation: KeyObservation = {
    ...base,
    operation: {
      ...operation,
      spec: { ...operation.spec, type: 'KeyRotation', keyRotation: spec },
      status: { ...operation.status, stage, keyRotation },
    },
    machines: base.machines.map((machine, index) => ({
      ...machine,
      keys: { known: true, value: index === 0 ? first : rest },
    })),
    record: {
      known: true,
      value:
        stage === 'Pending'
          ? undefined
          : { ...common, encryption, owner: operation.metadata.uid, bundleReplaced: false },
    },
    tokens: {
      known: true,
      value: { secrets: [], holders: [{ owner: 'default/Pod/web', pods: 1, restartable: false, lifetimes: [3_607] }] },
    },
    ...{ supplied: undefined, bundleSigner: OLD, earlier: [] },
  };
  keyRotation.members = keyContextOf(observation).nodes.map((node) => ({ ...memberOf(node), kubernetes: 'v1.36.3' }));
  return observation;
}

function decided(observation: KeyObservation): string {
  const { kind, reason, message } = decide(observation);
  return `${kind} ${reason}: ${message}`;
}

describe('a key rotation', () => {
  it.each([
    ['v1.34.0', 'v1.34.0', 'act KeysStored'],
    ['v1.33.9', 'v1.33.9', 'blocked KubernetesUnsupported'],
    ['v1.35.0', 'v1.34.0', 'blocked KubernetesUnsupported'],
  ])('starts only if all API servers run the same supported Kubernetes version (%s and %s: %s)', (a, b, expected) => {
    expect(decided(seen('Pending', [keysAt('Before', { version: a }), keysAt('Before', { version: b })]))).toContain(
      expected,
    );
  });

  it('does not start while a control plane lacks the KMS plugin', () => {
    const kms = { name: 'vault', endpoint: 'unix:///@vault' };
    const observation = seen('Pending', [keysAt('Before'), keysAt('Before')], {}, { kms });

    expect(decided({ ...observation, withoutKmsPlugin: ['cp3'] })).toBe(
      'blocked KmsPluginMissing: no KMS plugin listens at unix:///@vault on cp3',
    );
  });

  it.each<[Partial<ServerKeys>, RegExp]>([
    [{}, /^act ReadOnlyDeploy: .* on cp2/],
    [{ configHash: 'Before' }, /^wait .*cp1: .*not loaded the current encryption config/],
    [{ configHash: undefined }, /^wait .*cp1: .*last_config_info/],
    [{ startedAt: undefined }, /^wait .*cp1: .*process_start_time_seconds/],
    [{ tokenKeys: [OLD] }, /^wait .*cp1: .*service-account keys/],
    [{ version: 'v1.37.0' }, /^blocked MembershipChanged: an upgrade is in progress/],
  ])('updates the next control plane only once the previous API server is verified (%j)', (server, expected) => {
    expect(decided(seen('Accepting', [keysAt('Add', server), keysAt('Before')]))).toMatch(expected);
  });

  it.each([
    ['that went back to a config without the new key is repaired at once', 'Before', /^act ReadOnlyDeploy: .* on cp1/],
    ['that is restarting with the right config is given time', 'Add', /^wait .*cp1: .*readyz/],
  ] as const)('repairs or waits: an unready control plane %s', (_name, position, expected) => {
    const base = seen('Issuing', [keysAt(position), keysAt('Promote')], { step: 'Promote' });
    const [cp1, ...others] = base.machines;
    const entry = { machine: 'cp1', stage: 'Accepting', bootID: cp1.talos.value.bootId, appliedAt: ago(20) };
    base.operation.status.keyRotation.applied = [{ ...entry, apiServerInstance: 'earlier', configDigest: 'earlier' }];
    const apiServer = { known: true, value: { ...cp1.apiServer.value, ready: false, message: 'informer-sync failed' } };

    expect(decided({ ...base, machines: [{ ...cp1, apiServer }, ...others] })).toMatch(expected);
  });

  it('follows a stored plan that renames the encryption key, as older Ichor releases did by default', () => {
    const before = [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', 'key1')] }];
    const renaming = planRoute(before, { keyName: 'key2' }, { secret: PLACEHOLDER, readKeys: [] });
    const keys = [keysAt('Add', {}, renaming), keysAt('Before', {}, renaming)];

    expect(decided(seen('Accepting', keys, {}, {}, renaming))).toMatch(/^act ReadOnlyDeploy: .* on cp2/);
  });

  it('blocks if the spec is changed in Accepting to a KMS plugin that a control plane lacks', () => {
    const kms = { name: 'vault', endpoint: 'unix:///@vault' };
    const observation = seen('Accepting', [keysAt('Add'), keysAt('Add')], {}, { kms });

    expect(decided({ ...observation, withoutKmsPlugin: ['cp3'] })).toContain('blocked KmsPluginMissing');
  });

  it.each([
    ['a', 'act WritePromote'],
    ['b', 'blocked KeyConflict: the KMS plugin vault reports one key ID on cp1 and another on cp2, cp3'],
  ])(
    'switches to a KMS only if every plugin reports the same key ID (cp1 reports a, the others %s)',
    (other, expected) => {
      const spec = { kms: { name: 'vault', endpoint: 'unix:///@vault' } };
      const toKms = planRoute(layoutAt(route, 'Before'), spec, { secret: PLACEHOLDER, readKeys: [] });
      const keys = (vault: string): NodeKeys => keysAt('Add', { kmsKeys: { vault } }, toKms);

      expect(decided(seen('Accepting', [keys('a'), keys(other)], { convergedAt: ago(1) }, spec, toKms))).toContain(
        expected,
      );
    },
  );

  it('blocks instead of overwriting keys that were changed outside Ichor', () => {
    expect(decided(seen('Accepting', [{ ...keysAt('Before'), layoutDigest: 'other' }, keysAt('Before')]))).toContain(
      'blocked ForeignConfiguration',
    );
  });

  it("blocks if the rotation record and the operation's status name different new keys", () => {
    const status = { step: 'Promote', targetKey: { ...TARGET, fingerprint: 'other' } } as const;
    expect(decided(seen('Issuing', [keysAt('Add'), keysAt('Add')], status))).toContain('blocked RecordLost');
  });

  it.each<[KeyRotationSpec, string]>([
    [{}, 'wait WaitingApproval'],
    [{ tokenOverlapSeconds: 600 }, 'wait AwaitingTokens: waiting 540 s'],
    [{ awaitApproval: false }, 'act WritePromote'],
  ])('by default delays signing with the new key if the token issuer is external (spec %j: %s)', (spec, expected) => {
    const keys = { ...keysAt('Add'), externalIssuer: 'https://oidc.example.com' };
    expect(decided(seen('Accepting', [keys, keys], { convergedAt: ago(60) }, spec))).toContain(expected);
  });

  it.each<[number, number, KeyRotationSpec, string]>([
    [5, 100, {}, 'wait AwaitingTokens: waiting 200 s'],
    [5, 300, {}, 'act RemovingKeys'],
    [6, 100, {}, 'blocked OldTokensInUse'],
    [6, 300, {}, 'act AwaitingTokens'],
    [6, 100, { oldTokens: 'Invalidate' }, 'not restarted with the new service-account key: default/Pod/web'],
  ])(
    'by default keeps the old service-account key while stale tokens are in use (count 5, then %i after %i s, %j: %s)',
    (staleTokens, seconds, spec, expected) => {
      const status = {
        step: 'Promote',
        convergedAt: ago(4_000),
        storageVerifiedAt: ago(3_900),
        staleTokens: { count: 5, since: ago(seconds) },
      } as const;
      expect(
        decided(seen('Rewriting', [keysAt('Promote', { staleTokens }), keysAt('Promote')], status, spec)),
      ).toContain(expected);
    },
  );
});

describe('the watch for cached tokens, 67 minutes after the switch, while the count of stale tokens rises', () => {
  const { now } = anObservation({});
  const left = (name: string, usedAgo?: number) => ({
    ...{ owner: `default/Pod/${name}`, pods: 1, restartable: false, lifetimes: [3_607] },
    ...(usedAgo && { oldTokenUse: { lastAt: now - usedAgo * 1_000, isKept: true } }),
  });
  const logged = (from: number, to: number) => ({ since: now - from * 1_000, until: now - to * 1_000 });

  function decision(holders, log, spec = {}) {
    const status = { convergedAt: ago(4_020), storageVerifiedAt: ago(3_900), staleTokens: { count: 5, since: ago(9) } };
    const keys = [keysAt('Promote', { staleTokens: 6 }), keysAt('Promote')];
    const { operation, ...rest } = seen('Rewriting', keys, { step: 'Promote', ...status });
    return decide({
      ...rest,
      operation: { ...operation, spec: { ...operation.spec, restartWorkloads: 'System', ...spec } },
      tokens: { known: true, value: { secrets: [], holders, log } },
    });
  }

  it.each([
    ['ends if no old token is in use', undefined, logged(9_000, 20), /^RemovingKeys/],
    ['ends if the last use was before it', 321, logged(9_000, 20), /^RemovingKeys/],
    ['waits until the log covers it', undefined, logged(9_000, 200), /^AwaitingTokens: waiting 87 s/],
    ['names only the user of an old token', 60, logged(9_000, 20), /^OldTokensInUse: the audit log .*: \S+web$/],
    ['counts if a log is filtered', undefined, undefined, /^OldTokensInUse: .*candidates/],
    ['counts if a log begins too late', undefined, logged(200, 20), /^OldTokensInUse: .*candidates/],
    ['counts if a log is no longer read', undefined, logged(9_000, 301), /^OldTokensInUse: .*candidates/],
  ])('%s', (_what, usedAgo, log, expected) => {
    const { reason, message } = decision([left('web', usedAgo), left('db')], log);
    expect(`${reason}: ${message}`).toMatch(expected);
  });

  it.each([[logged(9_000, 20)], [undefined]])('ends with the skip that its block offers (log: %j)', (log) => {
    const holders = [left('web', 60), left('db')];
    const skip = decision(holders, log).remedies.find(({ args }) => args?.includes('--skip-workload'));
    expect(decision(holders, log, JSON.parse(skip.patch).spec).reason).toBe('RemovingKeys');
  });
});

describe('restarting workloads to renew their service-account tokens', () => {
  const { now } = anObservation({});
  const web = { owner: 'default/Deployment/web', pods: 2, restartable: true, lifetimes: [3_607] };
  const stuck = { ...web, owner: 'default/Deployment/stuck', restart: { message: '0 of 2 new pods are available' } };
  const unready = (pods: number, seconds: number) => ({ ...stuck, unready: { pods, since: now - seconds * 1_000 } });
  const restarted = { ...web, restart: { ...stuck.restart, since: now - 60_000 } };

  /** Decides twice and returns the second decision, because the first may only list skipped workloads in the status. */
  function decidedWith(holders: TokenHolder[], restartWorkloads: 'Rolling' | 'Never' = 'Rolling'): string {
    const status = { step: 'Promote', convergedAt: ago(60), storageVerifiedAt: ago(30) } as const;
    const observe = (evidence: KeyRotationStatus['evidence'] = []): KeyObservation => {
      const { operation, ...rest } = seen('Rewriting', [keysAt('Promote'), keysAt('Promote')], { ...status, evidence });
      return {
        ...rest,
        operation: { ...operation, spec: { ...operation.spec, restartWorkloads } },
        tokens: { known: true, value: { holders, secrets: [] } },
      };
    };
    const first = decide(observe());
    return decided(observe(first.kind === 'act' ? first.after?.evidence : []));
  }

  it.each<[string, TokenHolder[], RegExp]>([
    ['skips a workload that was already broken', [unready(2, 300)], /^act RemovingKeys/],
    ['waits for a workload that may still be starting', [unready(2, 200)], /^wait AwaitingTokens.*restarting .*stuck/],
    ['waits for a workload that broke during the rotation', [stuck], /^wait AwaitingTokens.*restarting .*stuck/],
    ['waits for the tokens of ready pods', [unready(1, 300)], /waiting 3547 s .*stuck \(1 of its pods were not ready/],
    ['says what prevents a restart', [{ ...web, heldBy: 'its rollouts are paused' }], /web \(its rollouts are paused/],
    ['is not delayed by earlier rollouts', [stuck, stuck, web], /^act .*default\/Deployment\/web: .*restarting it/],
    ['restarts two at a time', [restarted, restarted, web], /^wait .*3 workloads left/],
    [
      'names a CNI that it cannot restart',
      [{ ...unready(2, 300), system: 'network' }],
      /^blocked OldTokensInUse.*stuck/,
    ],
    [
      'leaves DNS that it cannot restart to the kubelet',
      [{ ...web, system: 'dns', heldBy: 'paused' }],
      /waiting 3547 s/,
    ],
  ])('depends on the state of each workload: Ichor %s', (_what, holders, expected) => {
    expect(decidedWith(holders)).toMatch(expected);
  });

  it('is replaced by a wait for token expiry, even for a broken workload, if restartWorkloads is Never', () => {
    expect(decidedWith([unready(2, 300)], 'Never')).toContain('waiting 3547 s');
  });
});

describe('whyNotRetirable, which checks that a lost control plane can be removed safely,', () => {
  const silent = { known: false, why: 'unreachable', message: 'no route' } as const;
  const lost = { talos: silent, keys: silent, node: silent };

  it.each<[string | undefined, Record<string, Partial<KeyMachine>>, KeyRotationSpec]>([
    [undefined, { cp3: lost }, {}],
    ['its Talos API still answers', { cp3: { ...lost, talos: { ...silent, why: 'untrusted' } } }, {}],
    ['its Node is still Ready', { cp3: { talos: silent } }, {}],
    ['only 1 of 3 etcd members are healthy', { cp3: lost, cp2: lost }, {}],
    ['cp2 is still being removed', { cp3: lost }, { retiredNodes: ['cp2'] }],
  ])('returns the obstacle, if there is one: %s', (expected, changes, spec) => {
    const healthy = seen('Issuing', [keysAt('Add'), keysAt('Add')], {}, spec);
    const machines = healthy.machines.map((machine) => ({ ...machine, ...changes[machine.name] }));
    expect(whyNotRetirable(keyContextOf({ ...healthy, machines }).shared, { name: 'cp3' })).toEqual(
      expected && expect.stringContaining(expected),
    );
  });
});

describe('in a leak response, the etcd scan that shows that no object still uses the old encryption key', () => {
  /** The decision after a leak, when cp1 has removed the old key and the other control planes are at step `others`. */
  function removing(others, watchedMs = 60_000) {
    const status = { step: 'Remove', scannedAt: ago(10) } as const;
    const { operation, ...rest } = seen('Dropping', [keysAt('Remove'), keysAt(others)], status);
    const spec = { ...operation.spec, rotation: { compromised: true, nodes: rest.machines } };
    return decide({ ...rest, watchedSince: rest.now - watchedMs, operation: { ...operation, spec } });
  }

  it('is not repeated as the old key is removed from one control plane after another', () => {
    expect(removing('Promote').effect).toEqual({ kind: 'apply-keys', machine: 'cp2', position: 'Remove' });
  });

  it('is discarded if a control plane has gone back to encrypting with the old key', () => {
    const { effect, mark } = removing('Add');

    expect(effect).toEqual({ kind: 'apply-keys', machine: 'cp2', position: 'Promote' });
    expect(mark).toHaveProperty('scannedAt', undefined);
  });

  it('is repeated when a new Ichor process takes over the rotation', () => {
    expect(removing('Promote', 5_000).effect).toEqual({ kind: 'release-keys', position: 'Remove' });
  });
});
