import { messageOf } from '../../../pkg/errors/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import type { Checks } from '../checks.ts';
import type { LaneContext, Step } from '../model.ts';
import { checkEnd, isSent, planesOf, type Rotated, rebootArgs, rotate, rotateArgs, wasApplied } from '../rotate.ts';
import { collectSnapshot, openSnapshot } from '../snapshot.ts';

/**
 * Rotates only the etcd CA. There must be no hand-off, control planes must reboot one at a time, and each `ca.crt` must
 * change three times.
 */
export const etcd: Step = {
  id: 'etcd',
  title: 'Rotate only the etcd CA',
  stands: ['first list, 2', 'first list, 7', 'second list, 1'],
  disturbs: 'reboots every control plane twice, one at a time, each after a drain',
  needs: ['before'],
  async run(context, checks) {
    const rotated = await rotate(context, [...rotateArgs(['etcd']), ...rebootArgs(context)]);
    checks.that(
      'no credentials are handed over (AwaitingCredentials is skipped)',
      !rotated.trail.some((line) => line.stage === 'AwaitingCredentials'),
      stagesOf(rotated),
    );
    checkRoll(context, checks, rotated);
    checkTrustFiles(context, checks, rotated);
    await checkEnd(context, checks, rotated);
    for (const machine of planesOf(context)) {
      checks.that(
        `etcd on ${machine.name} trusts a certificate that the other CA signed (the rotation depends on this)`,
        await context.readings.etcdHealthy(machine).catch(() => false),
        `Talos ${machine.talos}`,
      );
    }
  },
};

/** Checks the rolling reboot: at most one Node is cordoned or unreachable at a time, and etcd loses no member. */
export function checkRoll(context: LaneContext, checks: Checks, { watched, trail }: Rotated): void {
  checks.that(
    'at most one Node is cordoned at a time',
    watched.cordonedAtOnce <= 1,
    `${watched.cordonedAtOnce} at once`,
  );
  checks.that(
    'at most one control plane is unreachable at a time',
    watched.silentAtOnce <= 1,
    `${watched.silentAtOnce} at once`,
  );
  checks.that(
    'no etcd loses a member',
    watched.lostMembers.length === 0,
    watched.lostMembers.join(', ') || `${watched.looks} samples, none lost`,
  );
  const isSparing = context.reboots === 'needed';
  for (const { name } of planesOf(context)) {
    const asked = trail.filter((line) => line.machine === name && isSent(line, 'reboot')).length;
    const seen = watched.boots[name] ?? 0;
    // Two reboots between two polls look like one.
    checks.that(
      `${name} rebooted only as requested, ${isSparing ? 'at most' : 'two or'} three times`,
      seen <= asked && seen >= Math.min(asked, 1) && (isSparing || asked >= 2) && asked <= 3,
      `${asked} requested, ${seen} observed`,
    );
  }
  if (isSparing) {
    const spared = planesOf(context).filter(({ name }) => (watched.boots[name] ?? 0) === 0);
    checks.figure('spared by --reboots needed', spared.map(({ name }) => name).join(', ') || 'none');
  }
  const workers = context.machines.filter(({ role }) => role === 'worker').map(({ name }) => name);
  const rebooted = workers.filter((name) => (watched.boots[name] ?? 0) > 0);
  checks.that('no worker rebooted', rebooted.length === 0, rebooted.join(', ') || `${workers.length} workers, none`);
}

/**
 * Checks that each control plane's etcd `ca.crt` held [old], [old, new], [new, old] and [new], in that order. A state
 * in between can pass between two polls, and then the audit log must show its config.
 */
export function checkTrustFiles(context: LaneContext, checks: Checks, rotated: Rotated): void {
  for (const { name } of planesOf(context)) {
    const found = rotated.watched.trustFiles[name] ?? [];
    const [old = '', incoming = ''] = [found[0]?.[0], found.at(-1)?.[0]];
    const between = Object.entries({ Accepting: [old, incoming], Issuing: [incoming, old] }).flatMap(
      ([stage, held]) => {
        if (found.some((each) => each.join() === held.join()) || !wasApplied(rotated, stage, name)) return [held];
        checks.figure(`ca.crt of ${name} in ${stage}`, 'not observed; the audit log shows its config');
        return [];
      },
    );
    const wanted = [[old], ...between, [incoming]];
    checks.that(
      `ca.crt of ${name} holds the old CA, then old and new, then new and old, then only the new one`,
      JSON.stringify(found) === JSON.stringify(wanted) && old !== incoming,
      found.map((each) => each.map((fingerprint) => shortFingerprint(fingerprint)).join('+')).join(' → ') ||
        'nothing was read',
    );
  }
}

function stagesOf({ trail }: Rotated): string {
  return [...new Set(trail.map((line) => line.stage))].join(' → ');
}

/** Checks that the old etcd CA is gone, and that data from before the rotation is still readable. */
export const etcdAfter: Step = {
  id: 'etcd-after',
  title: 'Check that earlier data is readable with the new etcd CA',
  stands: ['first list, 3'],
  needs: ['etcd'],
  async run(context, checks) {
    const { readings, memory } = context;
    for (const machine of planesOf(context)) {
      const { trusted, leafByFirst } = await readings.etcdPki(machine);
      checks.that(
        `etcdrootsecret of ${machine.name} holds one CA, which is not the old one`,
        trusted.length === 1 && trusted[0] !== memory.etcdCa,
        trusted.map((each) => shortFingerprint(each)).join(', '),
      );
      checks.that(
        `the new CA signed the certificate that etcd on ${machine.name} serves`,
        leafByFirst,
        leafByFirst ? 'yes' : 'no',
      );
      checks.that(`etcd on ${machine.name} is healthy`, await readings.etcdHealthy(machine), 'status and alarms');
    }
    const value = await readings.readConfigMap(memory.configMap ?? '');
    checks.that('the test ConfigMap is still readable', value === memory.configMap, value ?? 'not found');
    const [plane] = planesOf(context);
    if (plane !== undefined) {
      const taken = await readings.etcdSnapshot(plane, collectSnapshot);
      checks.that('a new snapshot is intact', taken.ok, taken.ok ? `${taken.bytes.length} bytes` : taken.problem);
    }
    await checkSnapshotOfBefore(context, checks);
  },
};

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
