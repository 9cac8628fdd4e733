import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { aMachine } from '../../../test/builders/machine.ts';
import { driftLines, driftOf } from './drift.ts';

const cp1 = aMachine({ name: 'cp1' });

describe('driftOf, which lists how nodes differ from the bundle', () => {
  it('is empty if every node config matches the bundle', () => {
    assert.deepEqual(driftOf({ machines: [cp1, aMachine({ name: 'w1', role: 'worker' })] }), []);
  });

  it('reports a node whose etcd CA differs from the bundle', () => {
    const why = 'the configuration holds c01c01c01c01; the bundle holds cfcfcfcfcfcf';
    const cp2 = aMachine({ name: 'cp2', standing: { etcd: { stage: 'Foreign', why } } });

    assert.deepEqual(driftOf({ machines: [cp1, cp2] }), [
      { machine: 'cp2', target: 'etcd', line: `cp2, etcd: ${why}` },
    ]);
  });

  it('reports a node whose certificate is signed by no known CA', () => {
    const w1 = aMachine({ name: 'w1', role: 'worker', unknown: 'untrusted' });

    assert.deepEqual(driftOf({ machines: [cp1, w1] }), [
      { machine: 'w1', line: 'w1: the certificate it shows is signed by no known CA' },
    ]);
  });

  it('reports no drift for an unreachable node', () => {
    assert.deepEqual(
      driftOf({ machines: [cp1, aMachine({ name: 'w1', role: 'worker', unknown: 'unreachable' })] }),
      [],
    );
  });
});

describe('the drift summary in the cluster status', () => {
  const known = { name: 'cp1', isKnown: true };

  it.each([
    ['no drift, with all nodes reachable', [], [known], ['no drift']],
    ['no drift, with one node unreachable', [], [known, { name: 'w1', isKnown: false }], ['drift: unknown for w1']],
    ['no nodes', [], [], ['drift: unknown']],
    ['drift on one node', ['w1: x'], [known, { name: 'w1', isKnown: false }], ['drift:', '  w1: x']],
  ] as const)('says whether drift is present, absent or unknown: %s', (_, drift, machines, lines) => {
    assert.deepEqual(driftLines(drift, machines), lines);
  });
});
