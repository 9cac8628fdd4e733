import { expect, it } from 'vitest';
import { ago, anOperation, wasTold } from '../../../test/builders/rotation.ts';
import { powerOnFor } from './down-nodes.ts';

function advice(down: string[], status = {}, timedOut = false): string | undefined {
  const nodes = ['cp1', 'cp2', 'cp3', 'w1'].map((name) => ({
    ...{ name, role: name === 'w1' ? 'worker' : 'controlplane' },
    unreachable: down.includes(name),
    timedOut,
  }));
  const operation = anOperation({ status });
  return powerOnFor({ ...operation, status: { ...operation.status, ...status } }, nodes, Date.parse(ago(0)))
    ?.description;
}

const since = (seconds: number) => ({ history: [{ time: ago(seconds) }] });

it('advises retiring a lost control plane only while the others have a quorum', () => {
  expect(advice(['cp2'])).toMatch(/^Power on cp2.*retire-node --node cp2, adding --replace/);
  expect(advice(['cp2', 'cp3'], since(200))).toMatch(/^Power on cp2, cp3.*recover etcd from a snapshot/);
});

it('advises a restore only once the failure has lasted', () => {
  expect(advice(['cp2', 'cp3'], since(40))).toBe('Power on cp2, cp3, which the operation needs to continue.');
});

it('calls a timeout a timeout, and no node gone until the operation has met it for minutes', () => {
  const all = ['cp1', 'cp2', 'cp3'];

  expect(advice(all, since(200), true)).toMatch(/^The calls to cp1, cp2, cp3 timed out/);
  for (const down of [all, ['cp2']]) expect(advice(down, since(200), true)).not.toContain('gone for good');
  expect(advice(all, { ...since(200), subject: { error: 'timeout' } }, true)).toContain('recover etcd from a snapshot');
});

it.each([
  ['is being rebooted', { etcdRebooting: 'cp2' }],
  ['has just come back', { etcdRestarted: ['cp2'], etcdRebootEndedAt: ago(5) }],
  ['has just got its config', { applied: [wasTold('cp2', 'Accepting', { appliedAt: ago(5) })] }],
])('says nothing of a control plane that %s, but names another', (_, status) => {
  expect(advice(['cp2'], status)).toBeUndefined();
  expect(advice(['cp2', 'cp3'], status)).toMatch(/^Power on cp3,/);
});

it('says nothing of a worker that the operation does not wait for', () => {
  expect(advice(['w1'])).toBeUndefined();
});
