import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { exportFingerprint, openBundle } from '../../../pkg/bundle/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import { untilAudit } from '../audit.ts';
import type { Checks } from '../checks.ts';
import { lastLine } from '../ichor.ts';
import type { LaneContext, Step } from '../model.ts';
import { checkEnd, rebootArgs, rotate, rotateArgs } from '../rotate.ts';
import { checkRoll, checkTrustFiles } from './etcd.ts';
import { watchOldSecrets } from './old-secrets.ts';

/** The exit code of an abort that finds no operation in progress. */
const NONE_IN_PROGRESS = 9;

/** Rotates all secrets as after a leak, tries to abort past the point of no return, and then exports the bundle. */
export const all: Step = {
  id: 'all',
  title: 'Rotate all secrets as after a leak, try to abort past the point of no return, and try the old secrets',
  stands: ['first list, 5', 'second list, 2', 'second list, 3'],
  disturbs:
    'reboots every control plane twice, one at a time, restarts every kubelet and workload, and replaces all credentials',
  needs: ['before'],
  async run(context, checks) {
    const targets = targetsFor(context);
    if (targets !== TARGETS) checks.figure('not rotated', 'both keys, which need Talos 1.14 and Kubernetes 1.34');
    const checkOldSecrets = await watchOldSecrets(context, targets);
    const command = targets === TARGETS ? ['cluster', 'rotate', '--all', '--yes', '--follow'] : rotateArgs(targets);
    const rotated = await rotate(
      context,
      [...command, '--compromised', '--accept-mesh-interruption', ...rebootArgs(context)],
      async (run, seen) => {
        const { audit, clock, ichor } = context;
        const isDropping = ({ stage, phase }: { stage: string; phase: string }) =>
          stage === 'Dropping' && phase === 'after';
        const line = await untilAudit({ audit, clock, seen, fits: isDropping, over: () => run.isOver() });
        if (line === undefined) return;
        // Unlike `operation delete`, this never takes a rotation that has completed meanwhile.
        const { code, output } = await ichor.run(['operation', 'abort', '--yes']);
        if (code === NONE_IN_PROGRESS) checks.figure('abort in Dropping', 'not tried: the rotation completed first');
        else checks.that('an abort in Dropping is refused', code === 4, `exit code ${code}: ${lastLine(output)}`);
      },
    );
    checkRoll(context, checks, rotated);
    checkTrustFiles(context, checks, rotated);
    await checkEnd(context, checks, rotated);
    const headers = await context.readings.requestHeaderCas();
    checks.that('requestheader-client-ca-file holds one CA', headers.length === 1, `${headers.length}`);
    await checkExport(context, checks);
    await checkOldSecrets(checks);
    await checkEarlierSnapshot(context, checks);
    const value = await context.readings.readConfigMap(context.memory.configMap ?? '');
    checks.that('the test ConfigMap is still readable', value === context.memory.configMap, value ?? 'not found');
  },
};

function targetsFor({ machines }: LaneContext): readonly Target[] {
  const isOlder = machines.some(
    ({ role, talos, kubelet }) =>
      role === 'controlplane' && (!talosHas(talos, 'kubernetesDocuments') || Number(kubelet.split('.')[1]) < 34),
  );
  return isOlder ? TARGETS.filter((each) => each !== 'etcd-encryption' && each !== 'service-account') : TARGETS;
}

/**
 * Checks that ichor can still decrypt the snapshot from before the rotation. The backup key and the encryption key have
 * both changed, so ichor must use the retired keys.
 */
async function checkEarlierSnapshot({ ichor, memory, reports }: LaneContext, checks: Checks): Promise<void> {
  if (memory.snapshot === undefined) return;
  const folder = await mkdtemp(join(reports, 'decrypted-'));
  try {
    const { code, output } = await ichor.run([
      'etcd',
      'backup',
      'decrypt',
      memory.snapshot.path,
      '--to',
      join(folder, 'db'),
    ]);
    checks.that('ichor decrypts the earlier snapshot', code === 0, code === 0 ? 'exit code 0' : lastLine(output));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Checks that an export after the rotation matches the cluster's current bundle. It goes through a pipe, because Ichor
 * would take an export to a file for the owner's backup.
 */
async function checkExport(context: LaneContext, checks: Checks): Promise<void> {
  const { code, stdout } = await context.ichor.run(['cluster', 'bundle-export', '--format', 'talosctl', '--to', '-']);
  checks.that('the bundle can be exported', code === 0, `exit code ${code}`);
  if (code !== 0) return;
  const exported = exportFingerprint((await openBundle(Buffer.from(stdout), { path: 'the export' })).bundle);
  const isCurrent = exported === exportFingerprint(await context.bundle());
  checks.that('the export matches the rotated bundle', isCurrent, exported.slice(0, 16));
}
