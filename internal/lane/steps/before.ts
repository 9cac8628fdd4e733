import { join } from 'node:path';
import { GUESSABLE_IDENTITY, sealingKey } from '../../../pkg/bundle/index.ts';
import type { Checks } from '../checks.ts';
import type { LaneContext, Step } from '../model.ts';
import type { Machine } from '../readings.ts';
import { checkWhole, planesOf } from '../rotate.ts';
import { collectSnapshot, sealSnapshot } from '../snapshot.ts';

/** Before any disruption, takes an etcd snapshot, records the members, and writes a ConfigMap to read afterwards. */
export const before: Step = {
  id: 'before',
  title: 'Take an etcd snapshot, record the members, and write a ConfigMap',
  async run(context, checks) {
    const { readings, memory, clock } = context;
    await checkWhole(context, checks);
    const [plane] = planesOf(context);
    if (plane === undefined) throw new Error('the cluster has no control plane');
    checks.figure('etcd members', (await readings.etcdMembers(plane)).join(', '));
    if (sealingKey(await context.bundle()) === undefined) checks.missed('an etcd snapshot', GUESSABLE_IDENTITY);
    else await saveSnapshot(context, checks, plane);
    memory.configMap = `ichor-lane-${clock.now().toString(36)}`;
    await readings.createConfigMap(memory.configMap, memory.configMap);
    const stored = await readings.readConfigMap(memory.configMap);
    checks.that('a ConfigMap was written', stored === memory.configMap, `default/${memory.configMap}`);
    memory.etcdCa = (await readings.etcdPki(plane)).trusted[0];
  },
};

async function saveSnapshot(context: LaneContext, checks: Checks, plane: Machine): Promise<void> {
  const { readings, memory, reports } = context;
  const taken = await readings.etcdSnapshot(plane, collectSnapshot);
  checks.that(
    `a snapshot of etcd on ${plane.name} is intact`,
    taken.ok,
    taken.ok ? sizeOf(taken.bytes) : taken.problem,
  );
  if (taken.ok) {
    const path = join(reports, 'etcd-before.db.age');
    await context.guardSnapshot(path);
    await sealSnapshot(taken.bytes, await context.bundle(), path);
    memory.snapshot = { path, sha256: taken.sha256 };
    checks.figure('snapshot', `${path}, encrypted with the backup key of the cluster`);
  }
}

function sizeOf(bytes: Uint8Array): string {
  return `${(bytes.length / 1024 ** 2).toFixed(1)} MiB, checksum verified`;
}
