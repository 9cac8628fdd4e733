import { messageOf } from '../../../pkg/errors/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import type { Checks } from '../checks.ts';
import type { LaneContext, Step } from '../model.ts';
import { acceptLosses } from '../owners.ts';
import { checkEnd, planesOf, rebootArgs, rotateArgs } from '../rotate.ts';
import { collectSnapshot, openSnapshot } from '../snapshot.ts';
import { rotateEtcd } from './etcd-samples.ts';
import { checkRoll } from './roll.ts';
import { checkSecondCa, checkTrustFiles } from './trust-files.ts';

/**
 * Rotates only the etcd CA. There must be no hand-off, control planes must reboot one at a time, and each `ca.crt` must
 * change three times.
 */
export const etcd: Step = {
  id: 'etcd',
  title: 'Rotate only the etcd CA',
  disturbs:
    'restarts etcd on every control plane; before Talos 1.15, reboots each two or three times, one at a time, each after a drain, which erases the emptyDirs and bare pods there',
  needs: ['before'],
  async run(context, checks) {
    await acceptLosses(context, checks);
    const rotated = await rotateEtcd(context, [...rotateArgs(['etcd'], 'never'), ...rebootArgs(context)]);
    const what = 'no credentials are handed over (AwaitingCredentials is skipped)';
    const stages = [...new Set(rotated.trail.map((line) => line.stage))];
    if (stages.length === 0) checks.missed(what, 'ichor recorded no stage');
    else checks.that(what, !stages.includes('AwaitingCredentials'), stages.join(' → '));
    checkRoll(context, checks, rotated);
    checkTrustFiles(context, checks, rotated);
    checkSecondCa(context, checks, rotated);
    await checkEnd(context, checks, rotated);
  },
};

/** Checks that the old etcd CA is gone, and that data from before the rotation is still readable. */
export const etcdAfter: Step = {
  id: 'etcd-after',
  title: 'Check that earlier data is readable with the new etcd CA',
  needs: ['etcd'],
  async run(context, checks) {
    const { readings, memory } = context;
    for (const machine of planesOf(context)) {
      const { trusted, leafByFirst } = await readings.etcdPki(machine);
      const what = `etcdrootsecret of ${machine.name} holds one CA, which is not the old one`;
      const isNew = trusted[0] !== memory.etcdCa;
      if (memory.etcdCa === undefined) checks.missed(what, 'the old CA was not read');
      else checks.that(what, trusted.length === 1 && isNew, trusted.map((each) => shortFingerprint(each)).join(', '));
      const isSigned = leafByFirst && isNew;
      checks.that(
        `the new CA signed the certificate that Talos gives etcd on ${machine.name}`,
        isSigned,
        isSigned ? 'yes' : 'no',
      );
      checks.that(`etcd on ${machine.name} is healthy`, await readings.etcdHealthy(machine), 'status and alarms');
    }
    await checkConfigMap(context, checks);
    const [plane] = planesOf(context);
    if (plane !== undefined) {
      const taken = await readings.etcdSnapshot(plane, collectSnapshot);
      checks.that('a new snapshot is intact', taken.ok, taken.ok ? `${taken.bytes.length} bytes` : taken.problem);
    }
    await checkSnapshotOfBefore(context, checks);
  },
};

/** Checks that the ConfigMap of the first step still has its value. */
export async function checkConfigMap({ readings, memory }: LaneContext, checks: Checks): Promise<void> {
  const what = 'the test ConfigMap is still readable';
  if (memory.configMap === undefined) return checks.missed(what, 'none was written');
  const value = await readings.readConfigMap(memory.configMap);
  checks.that(what, value === memory.configMap, value ?? 'not found');
}

/** Checks that the current bundle decrypts the earlier snapshot, because an etcd CA rotation keeps the backup key. */
async function checkSnapshotOfBefore(context: LaneContext, checks: Checks): Promise<void> {
  const { snapshot } = context.memory;
  if (snapshot === undefined) return;
  const what = 'the current bundle decrypts the earlier snapshot';
  try {
    const { whole, sha256 } = await openSnapshot(snapshot.path, await context.bundle());
    checks.that(what, whole && sha256 === snapshot.sha256, whole ? 'intact' : 'checksum mismatch');
  } catch (error) {
    checks.that(what, false, messageOf(error));
  }
}
