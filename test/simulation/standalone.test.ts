import { describe, expect, it } from 'vitest';
import { simulations } from './one-world.ts';
import { plain } from './scenarios.ts';

describe('a worker whose kubelet does not register (skipNodeRegistration)', () => {
  const simulate = simulations();

  it('blocks the start of a rotation, because it would lose access in Dropping', async () => {
    const result = await simulate({ ...plain('3+2', ['talos']), standalone: ['w2'], expect: 'blocked' });
    const { status } = result.operation ?? {};

    expect([result.end, status?.stage, status?.reason]).toEqual(['blocked', 'Pending', 'MachineListIncomplete']);
    expect(status?.message).toBe(
      'discovery lists cluster members without a Node: w2 (10.5.1.5); ' +
        'Ichor cannot rotate such a machine, for example a worker without Kubernetes or with skipNodeRegistration',
    );
    expect(status?.remedies?.map(({ description }) => description).join()).toContain('must be reset at its console');
    expect(result.calls).toEqual(['store status']);
    expect(result.violations).toEqual([]);
  });

  it('does not block a rotation that changes no worker', async () => {
    const result = await simulate({ ...plain('3+2', ['etcd']), standalone: ['w2'] });

    expect(result.violations).toEqual([]);
    expect(result.end).toBe('done');
  });
});
