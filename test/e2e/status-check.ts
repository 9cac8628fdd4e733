import { expect } from 'vitest';
import type { WorkloadRow } from '../../api/v1alpha1/index.ts';
import { startIchor } from './ichor-process.ts';

const PENDING = 12;

/** Repeats `ichor cluster status --check` while an outcome is pending, and expects it to pass then. */
export async function expectCheckPasses(home: string, target: string[]): Promise<void> {
  const codes: number[] = [];
  async function check(): Promise<number> {
    codes.push(await startIchor(['cluster', 'status', '--check', ...target], { home, echo: true }).ended);
    return codes.at(-1);
  }
  await expect.poll(check, { timeout: 420_000, interval: 15_000 }).not.toBe(PENDING);
  expect(codes.at(-1)).toBe(0);
}

/** The workloads' outcomes in the status of a cluster directory. */
export async function outcomesIn(directory: string): Promise<WorkloadRow[]> {
  const status = startIchor(['cluster', 'status', '-o', 'json', '--dir', directory], { home: directory });
  await status.ended;
  const output = status.output();
  return JSON.parse(output.slice(output.indexOf('{'), output.lastIndexOf('}') + 1)).workloads.items;
}
