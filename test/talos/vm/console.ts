import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { tail } from '../../support/run.ts';
import { machineDirectory } from '../layout.ts';
import type { ClusterRecord } from '../record.ts';

const LINES = 60;

/** Awaits a step of a guest's boot. If it fails, the error shows the end of the console, which cleanup deletes. */
export async function withConsole<T>(log: string, step: Promise<T>): Promise<T> {
  try {
    return await step;
  } catch (cause) {
    const printed = await readFile(log, 'utf8').catch((error) => `(unreadable: ${error.message})`);
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new Error(`${why}\nThe end of the guest's console:\n${tail(printed, LINES) || '(empty)'}`, { cause });
  }
}

/** Like `withConsole`, if the cluster's node is a VM. */
export function withVmConsole<T>({ vm, directory }: ClusterRecord, step: Promise<T>): Promise<T> {
  return vm ? withConsole(join(machineDirectory(directory, 'cp1'), 'console.log'), step) : step;
}
