import { describe, expect, it } from 'vitest';
import { ago, anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { decide } from '../decide.ts';

const [OLD, NEW] = [{ 'talos-token': 'old' }, { 'talos-token': 'new' }];
const known = (value) => ({ known: true, value });

/** The nodes that a rotation of the etcd CA and the Talos token leaves out, once the rebooting node has no Node. */
function leftOutWithout(name: string, { status = {}, ...options }): string[] | undefined {
  const base = anObservation({
    targets: ['etcd'],
    workers: 1,
    spec: { type: 'Rotation', rotation: { targets: ['etcd', 'talos-token'] } },
    status: { applied: [], etcdRebooting: name, etcdRebootBootID: 'boot-1', etcdRebootSince: ago(30), ...status },
    ...options,
  });
  const joinRotation = { secrets: [{ name: 'talos-token', old: 'old', new: 'new' }] };
  const { message, mark } = decide({
    ...base,
    operation: { ...base.operation, status: { ...base.operation.status, joinRotation } },
    machines: base.machines
      .filter((node) => node.name !== name)
      .map((node) => ({ ...node, join: known({ config: NEW, loaded: NEW, usesKubeSpan: false }) })),
    join: { record: known({ owner: base.operation.metadata.uid, old: OLD, new: NEW }), bundle: OLD },
  });
  expect(message).toBe(`${name} was rebooting, and has been excluded or has left the cluster`);
  return mark.leftOutNodes;
}

describe('a node whose Node disappears during its reboot', () => {
  it('is left out if it is a worker', () => {
    const applied = ['cp1', 'w1'].map((name) => wasTold(name, 'Accepting'));

    expect(leftOutWithout('w1', { status: { applied } })).toEqual(['w1']);
  });

  it.each([
    ['is still an etcd member', { controlPlanes: 3 }],
    ['was retired', { controlPlanes: 2, status: { retiredNodes: [{ name: 'cp3', remaining: 2, retiredAt: ago(5) }] } }],
    ['ran an API server at its last apply', { controlPlanes: 2, status: { applied: [wasTold('cp3', 'Accepting')] } }],
  ])('is not taken for a worker if it %s', (_, options) => {
    expect(leftOutWithout('cp3', options)).toBeUndefined();
  });
});
