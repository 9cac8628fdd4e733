import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { readAudit, startIchor } from '../../e2e/ichor-process.ts';
import { watchUsage } from '../../e2e/observed-rotation.ts';

/** A blocked rotation never exits. */
const PATIENCE_MS = 2_400_000;

export interface Rotation {
  readonly seconds: number;
  readonly estimateSeconds: number;
  readonly peakMB: number;
}

/** Rotates the etcd CA of a cluster directory, and keeps Ichor's output and audit trail in the folder `results`. */
export async function rotateEtcdCa(directory: string, results: string): Promise<Rotation> {
  const log = join(results, 'ichor.log');
  writeFileSync(log, '');
  const began = performance.now();
  const args = ['cluster', 'rotate', '--dir', directory, '--only', 'etcd', '--yes', '--follow', '-o', 'json'];
  const ichor = startIchor(args, { home: directory });
  const usage = watchUsage(ichor);
  ichor.child.stderr?.on('data', (chunk: Buffer) => {
    process.stderr.write(chunk);
    appendFileSync(log, chunk);
  });
  const timer = setTimeout(() => ichor.kill9(), PATIENCE_MS).unref();
  const [json, code] = await Promise.all([text(ichor.child.stdout), ichor.ended]);
  const seconds = Math.round((performance.now() - began) / 1_000);
  const peakMB = Math.round(usage.stop().peakRssBytes / 1e6);
  clearTimeout(timer);
  writeFileSync(join(results, 'ichor-output.json'), json);
  writeFileSync(join(results, 'ichor-audit.json'), JSON.stringify(readAudit(directory), null, 1));
  if (code !== 0) throw new Error(`ichor exited with ${code} after ${seconds} s; see ${log}`);
  return { seconds, peakMB, estimateSeconds: Math.round(JSON.parse(json).plan.aboutMs / 1_000) };
}
