import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** The CPU time and peak resident memory of a running process. Linux only. */
export function usageOf({ child }: { readonly child: ChildProcess }): { cpuSeconds: number; peakMB: number } {
  const stat = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  const peakKiB = Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1]);
  return { cpuSeconds: (Number(stat[11]) + Number(stat[12])) / 100, peakMB: Math.round((peakKiB * 1_024) / 1e6) };
}
