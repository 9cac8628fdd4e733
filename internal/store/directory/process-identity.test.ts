import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { folderOf } from '../../../test/support/folder.ts';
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

    it('reports "dead" for a killed process that its parent never reaps', async () => {
      using stack = new DisposableStack();
      const parent = spawn('sh', ['-c', 'sleep 60 & echo $!; exec sleep 60'], { stdio: ['ignore', 'pipe', 'ignore'] });
      stack.defer(() => parent.kill());
      const pid = Number(String(await once(parent.stdout, 'data')));
      const statOf = async (id) => (await readFile(`/proc/${id}/stat`, 'utf8')).split(' ');
      await expect.poll(async () => (await statOf(parent.pid))[1], { timeout: 10_000 }).toBe('(sleep)');
      const owner = { ...self, pid, startedAt: (await statOf(pid))[21] };
      expect(processes.liveness(owner)).toBe('alive');

      process.kill(pid, 'SIGKILL');

      await expect.poll(() => processes.liveness(owner), { timeout: 10_000 }).toBe('dead');
      expect((await statOf(pid))[2]).toBe('Z');
    });
  });

  it.each([
    ['T', 1, 'alive'],
    ['D', 1, 'alive'],
    ['Z', 2, 'alive'],
    ['Z', 1, 'dead'],
  ])('reports a process in state %s with %i threads as "%s"', async (state, threads, liveness) => {
    await using proc = await folderOf({});
    for (const [name, text] of [
      ['sys/kernel/random/boot_id', 'this boot'],
      [`${process.pid}/stat`, `${process.pid} (a) Z (b) ${state} ${'0 '.repeat(16)}${threads} 0 4242 0`],
    ]) {
      await mkdir(join(proc.path, dirname(name)), { recursive: true });
      await writeFile(join(proc.path, name), text);
    }
    const faked = createProcesses(proc.path);

    expect(faked.self().startedAt).toBe('4242');
    expect(faked.liveness(faked.self())).toBe(liveness);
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
