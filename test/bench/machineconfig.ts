import { parseAllDocuments } from 'yaml';
import { readMachineConfig, renderStage } from '../../pkg/machineconfig/index.ts';
import { aMachineConfig, changesBetween, someMaterial } from '../builders/machine-config.ts';
import type { BenchRow } from './pki.ts';

const SIZE = 33 * 1024;

/**
 * Measures how long it takes to parse a machine config (33 KB, three documents), render it for three CAs, verify it and
 * serialize it. The reference only parses the same text with the usual YAML library.
 */
export async function run(): Promise<BenchRow[]> {
  const before = await someMaterial('key2');
  const changes = changesBetween(before, await someMaterial('key3')).slice(0, 3);
  const text = padded(aMachineConfig({ material: before, shape: 'mixed' }));
  const bytes = new TextEncoder().encode(text);
  const options = { talosVersion: 'v1.14.1' };

  const reference = median(() => parseAllDocuments(text));
  const rendering = median(() =>
    new TextEncoder().encode(renderStage(new TextDecoder().decode(bytes), changes, 'Accepting', options)),
  );
  const reading = median(() => readMachineConfig(new TextDecoder().decode(bytes)));
  const row = (name: string, value: number): BenchRow => ({
    name,
    value,
    unit: 'ms',
    reference,
    ratio: value / reference,
  });
  return [
    row('read, render and write a configuration of 33 KB', rendering),
    row('read everything about keys and trust in it', reading),
  ];
}

/** Pads a config to the benchmark's size with unrelated settings and comments, in the style of talosctl. */
function padded(config: string): string {
  const lines: string[] = [];
  for (let n = 0, length = config.length; length < SIZE; n += 1) {
    const line = `            setting-${n}: "value ${n}" # what setting ${n} is good for\n`;
    lines.push(line);
    length += line.length;
  }
  return config.replace('        extraArgs:\n', `        extraArgs:\n${lines.join('')}`);
}

function median(work: () => unknown): number {
  for (let round = 0; round < 20; round += 1) work();
  const times = Array.from({ length: 41 }, () => {
    const begin = performance.now();
    work();
    return performance.now() - begin;
  });
  return times.sort((a, b) => a - b)[20] ?? 0;
}
