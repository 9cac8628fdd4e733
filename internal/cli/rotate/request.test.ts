import assert from 'node:assert/strict';
import { describe, expect, it } from 'vitest';
import { settingsOf, specOf } from '../../operations/request.ts';
import { readRequest } from './request.ts';

describe('readRequest, which parses the flags of a rotate command', () => {
  it.each([
    ['rotate-ca', {}, { type: 'CARotation', caRotation: { targets: ['talos', 'kubernetes'] } }],
    ['rotate-ca', { ca: 'etcd, talos,etcd' }, { caRotation: { targets: ['talos', 'etcd'] } }],
    ['rotate-ca', { all: true }, { caRotation: { targets: ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] } }],
    ['rotate-key', {}, { type: 'KeyRotation', keyRotation: { targets: ['etcd-encryption'] } }],
    ['rotate-key', { all: true }, { keyRotation: { targets: ['etcd-encryption', 'service-account'] } }],
    ['rotate', { only: 'talos-token,etcd' }, { type: 'Rotation', rotation: { targets: ['etcd', 'talos-token'] } }],
  ])('builds the operation spec for the command %s with the options %j', (command, options, spec) => {
    const defaults = { previousBundle: 'Archive' };

    expect(specOf(readRequest(command, options, '/home/me'))).toMatchObject({ ...defaults, ...spec });
  });

  it('fills in no defaults for omitted flags, so that a resumed operation keeps its stored options', () => {
    const { given, targets } = readRequest('rotate-ca', {}, '/home/me');
    const all = {
      restartWorkloads: true,
      previousBundle: 'remove',
      unreachableEndpoints: 'report',
      evacuationHook: '/h',
    };

    assert.deepEqual([given, targets], [{}, undefined]);
    assert.deepEqual(readRequest('rotate-ca', all, '/home/me').given, {
      restartWorkloads: 'Rolling',
      previousBundle: 'Remove',
      unreachableEndpoints: 'Report',
      evacuationHook: '/h',
    });
  });

  it.each([
    [
      { ca: 'talos,front-proxy' },
      '--ca: unknown CA "front-proxy"; valid values: talos, kubernetes, etcd, kubernetes-aggregator',
    ],
    [{ ca: ' , ' }, '--ca is an empty list'],
    [{ all: true, ca: 'talos' }, '--all and --ca cannot be combined'],
  ])('rejects the invalid options %j as a usage error', (options, message) => {
    assert.throws(() => readRequest('rotate-ca', options, '/home/me'), { exit: 'usage', message });
  });
});

describe('settingsOf, which derives the engine settings from the flags of a rotate command', () => {
  it('applies --settle only to the settle times and to the wait for service account tokens', () => {
    const { aggregatorSettleMs, authenticationWatchMs, tokenWaitLimitMs, ...others } = settingsOf(
      readRequest('rotate-ca', { settle: '2s' }, '/home/me'),
    );
    const {
      aggregatorSettleMs: _one,
      authenticationWatchMs: _two,
      ...usual
    } = settingsOf(readRequest('rotate-ca', {}, '/home/me'));

    assert.deepEqual([aggregatorSettleMs, authenticationWatchMs, tokenWaitLimitMs], [2_000, 2_000, 2_000]);
    assert.deepEqual(others, usual);
  });

  it('keeps the default settle time of two minutes without --settle', () => {
    const { aggregatorSettleMs, authenticationWatchMs } = settingsOf(readRequest('rotate-ca', {}, '/home/me'));

    assert.deepEqual([aggregatorSettleMs, authenticationWatchMs], [120_000, 120_000]);
  });

  it('takes a --settle value with two units', () => {
    assert.equal(settingsOf(readRequest('rotate-ca', { settle: '1m30s' }, '/home/me')).aggregatorSettleMs, 90_000);
  });

  it.each(['0s', '3m', '2', '-1s', '1.5s'])('rejects the invalid --settle value %s', (settle) => {
    assert.throws(() => readRequest('rotate-ca', { settle }, '/home/me'), {
      exit: 'usage',
      message: `--settle: expected 1s to 120s; "${settle}" was given`,
    });
  });
});

describe('specOf, which builds an operation spec from the flags of a rotate command', () => {
  it('copies the requested options into the spec', () => {
    const spec = specOf(
      readRequest('rotate-ca', { ca: 'etcd', restartWorkloads: true, previousBundle: 'remove' }, '/home/me'),
    );

    assert.deepEqual(spec, {
      type: 'CARotation',
      caRotation: { targets: ['etcd'] },
      paused: false,
      restartWorkloads: 'Rolling',
      previousBundle: 'Remove',
    });
  });

  it.each([
    ['report', 'Report'],
    ['hold', 'Hold'],
    [undefined, undefined],
  ])('stores the value of --unreachable-endpoints: %s', (unreachableEndpoints, expected) => {
    const spec = specOf(readRequest('rotate-ca', { ca: 'etcd', unreachableEndpoints }, '/home/me'));

    assert.equal(spec.unreachableEndpoints, expected);
  });

  it.each([
    ['hooks/storage', '/home/me/hooks/storage'],
    ['../storage', '/home/storage'],
    ['/opt/storage', '/opt/storage'],
    [undefined, undefined],
  ])('stores the evacuation hook as an absolute path: %s', (evacuationHook, expected) => {
    const spec = specOf(readRequest('rotate-ca', { ca: 'etcd', evacuationHook }, '/home/me'));

    assert.equal(spec.evacuationHook, expected);
  });

  it('rejects an evacuation hook path with control characters', () => {
    assert.throws(() => readRequest('rotate-ca', { evacuationHook: 'a\u001b[2J' }, '/home/me'), {
      exit: 'usage',
      message: '--evacuation-hook: the path contains control characters',
    });
  });
});

describe('--worker-batch-size', () => {
  it('is stored in the spec', () => {
    assert.equal(specOf(readRequest('rotate-ca', { workerBatchSize: '20' }, '/')).workerBatchSize, 20);
  });

  it.each(['0', '501', '1.5', '10%'])('rejects the invalid value %s', (workerBatchSize) => {
    assert.throws(() => readRequest('rotate-ca', { workerBatchSize }, '/'), /from 1 to 500/);
  });
});
