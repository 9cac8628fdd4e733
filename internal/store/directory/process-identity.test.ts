import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { describeReal } from '../../../test/support/real.ts';
import { createProcesses } from './process-identity.ts';

describe('checking whether the process that owns a lock still runs', () => {
  const processes = createProcesses();
  const self = processes.self();

  describeReal('on a host with /proc', { proc: true }, () => {
    it('reports "alive" for the current process', () => {
      expect(processes.liveness(self)).toBe('alive');
    });
  });

  it('reports "dead" for a process that has exited', async () => {
    const child = spawn(process.execPath, ['--version'], { stdio: 'ignore' });
    const pid = child.pid ?? 0;
    await once(child, 'close');

    expect(processes.liveness({ ...self, pid })).toBe('dead');
  });

  describeReal('on a host with /proc', { proc: true }, () => {
    it('reports "dead" for a process from before the last reboot, or one whose PID was reused', () => {
      expect(self.bootId).toMatch(/^[0-9a-f-]{36}$/);
      expect(processes.liveness({ ...self, bootId: 'another boot' })).toBe('dead');
      expect(processes.liveness({ ...self, startedAt: '1' })).toBe('dead');
    });
  });

  it('reports "unknown" for a process on a different host, in a different container or without a boot ID', () => {
    expect(processes.liveness({ ...self, host: 'elsewhere' })).toBe('unknown');
    expect(processes.liveness({ ...self, pidNamespace: 'pid:[1]' })).toBe('unknown');
    expect(processes.liveness({ ...self, bootId: '' })).toBe('unknown');
    expect(processes.liveness({ ...self, startedAt: '' })).toBe('unknown');
  });

  it('reports "dead" for an unused PID and "unknown" for a PID in use, on a system without /proc', async () => {
    const elsewhere = createProcesses('/no such folder');
    const child = spawn(process.execPath, ['--version'], { stdio: 'ignore' });
    const pid = child.pid ?? 0;
    await once(child, 'close');

    expect(elsewhere.self()).toEqual({ ...self, bootId: '', pidNamespace: '', startedAt: '' });
    expect(elsewhere.liveness(elsewhere.self())).toBe('unknown');
    expect(elsewhere.liveness({ ...elsewhere.self(), pid })).toBe('dead');
  });
});
