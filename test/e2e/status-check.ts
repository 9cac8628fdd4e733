import { expect } from 'vitest';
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
