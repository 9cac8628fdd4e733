import { describe, expect, it } from 'vitest';
import { ago, anObservation } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';
import { machinesOf } from '../decision.ts';

const OFF = { unknown: 'unreachable', node: { ready: false } };

function decided(options): string {
  const { kind, effect, reason } = decide(anObservation({ workers: 2, ...options }));
  return (kind === 'act' ? [effect.kind, ...machinesOf(effect), reason] : [kind, reason]).join(' ');
}

describe('excluding nodes from a rotation', () => {
  const spec = { excludeNodes: ['w1'] };

  it.each([
    ['that is off blocks the operation', { except: { w1: OFF } }, 'blocked MachineUnknown'],
    [
      'that is off and holds none of the rotated secrets does not block the operation',
      { targets: ['etcd'], except: { w1: OFF } },
      'enter-stage StageProved',
    ],
    ['that is excluded and off is recorded as left out', { spec, except: { w1: OFF } }, 'update-status NodesLeftOut'],
    [
      'that is recorded as left out does not block the stage',
      { spec, except: { w1: OFF }, status: { leftOutNodes: ['w1'] } },
      'enter-stage StageProved',
    ],
    [
      'that is excluded and answers gets the change',
      { spec, except: { w1: { stands: 'Before' } } },
      'apply-config w1 ApplyingConfiguration',
    ],
    [
      'that has caught up is no longer recorded as left out',
      { spec, status: { leftOutNodes: ['w1'] } },
      'update-status NodesLeftOut',
    ],
  ])('applies only to workers that are off: a worker %s', (_name, options, expected) => {
    expect(decided(options)).toBe(expected);
  });

  it.each(['cp1', 'w9'])('is refused for a control plane or an unknown node (%s)', (name) => {
    expect(decided({ stage: 'Pending', spec: { excludeNodes: [name] } })).toBe('blocked InvalidExclusion');
  });
});

describe('a control plane that the user lists in retiredNodes during a rotation', () => {
  const spec = { retiredNodes: [{ name: 'cp3' }] };
  const retired = { controlPlanes: 2, status: { retiredNodes: [{ name: 'cp3', remaining: 2, retiredAt: ago(600) }] } };

  it.each([
    ['is removed', { spec, except: { cp3: OFF } }, 'retire-node cp3 RetiringNode'],
    ['is removed in an abort', { spec, deleted: true, except: { cp3: OFF } }, 'retire-node cp3 RetiringNode'],
    ['stays while it answers', { spec }, 'blocked RetireRefused'],
    ['stays while its Node is Ready', { spec, except: { cp3: { unknown: 'unreachable' } } }, 'blocked RetireRefused'],
    ['stays while etcd has no quorum', { spec, except: { cp2: OFF, cp3: OFF } }, 'blocked RetireRefused'],
    [
      'is awaited if it is to be replaced',
      { ...retired, spec: { retiredNodes: [{ name: 'cp3', replace: true }] } },
      'blocked AwaitingReplacement',
    ],
    ['is not awaited if no replacement was requested', { ...retired, spec }, 'enter-stage StageProved'],
  ])('is removed from the cluster only if that is safe: it %s', (_name, options, expected) => {
    expect(decided(options)).toBe(expected);
  });
});
