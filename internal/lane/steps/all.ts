import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { exportFingerprint, openBundle } from '../../../pkg/bundle/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import type { Checks } from '../checks.ts';
import type { Hold } from '../hold.ts';
import { type IchorEnd, lastLine } from '../ichor.ts';
import type { LaneContext, Step } from '../model.ts';
import { checkEnd, rebootArgs, rotateArgs } from '../rotate.ts';
import { isWhole } from '../snapshot.ts';
import { checkOnlyNewCa } from './aggregator.ts';
import { checkConfigMap } from './etcd.ts';
import { rotateEtcd } from './etcd-samples.ts';
import { watchOldSecrets } from './old-secrets.ts';
import { checkRoll } from './roll.ts';
import { checkTrustFiles } from './trust-files.ts';

/** The exit code of an abort that finds no operation in progress. */
const NONE_IN_PROGRESS = 9;

/** Rotates all secrets as after a leak, tries to abort past the point of no return, and then exports the bundle. */
export const all: Step = {
  id: 'all',
  title: 'Rotate all secrets as after a leak, try to abort past the point of no return, and try the old secrets',
  disturbs:
    'before Talos 1.15, reboots every control plane two or three times, one at a time; restarts every kubelet and workload, and replaces all credentials',
  needs: ['before'],
  async run(context, checks) {
    const targets = targetsFor(context);
    if (targets !== TARGETS) checks.figure('not rotated', 'both keys, which need Talos 1.14 and Kubernetes 1.34');
    const checkOldSecrets = await watchOldSecrets(context, targets);
    const oldHeaders = await context.readings.requestHeaderCas();
    let abort: IchorEnd | undefined;
    const inDropping: Hold = {
      at: ({ stage }) => stage === 'Dropping' && abort === undefined,
      async work() {
        // Unlike `operation delete`, this never takes a rotation that has completed meanwhile.
        abort = await context.ichor.run(['operation', 'abort', '--yes']);
      },
    };
    const rotated = await rotateEtcd(
      context,
      [...rotateArgs(targets, 'rolling'), '--compromised', '--accept-mesh-interruption', ...rebootArgs(context)],
      [inDropping],
    );
    checkAbort(checks, abort);
    checkRoll(context, checks, rotated);
    checkTrustFiles(context, checks, rotated);
    await checkEnd(context, checks, rotated);
    await checkOnlyNewCa(context, checks, oldHeaders);
    await checkExport(context, checks);
    await checkOldSecrets(checks);
    await checkEarlierSnapshot(context, checks);
    await checkConfigMap(context, checks);
  },
};

function checkAbort(checks: Checks, abort: IchorEnd | undefined): void {
  const what = 'an abort in Dropping is refused';
  if (abort === undefined || abort.code === NONE_IN_PROGRESS) checks.missed(what, 'the rotation had ended');
  else checks.that(what, abort.code === 4, `exit code ${abort.code}: ${lastLine(abort.output)}`);
}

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
  await using folder = await mkdtempDisposable(join(reports, 'decrypted-'));
  const { code, output } = await ichor.run([
    'etcd',
    'backup',
    'decrypt',
    memory.snapshot.path,
    '--to',
    join(folder.path, 'db'),
  ]);
  const bytes = await readFile(join(folder.path, 'db')).catch(() => Buffer.alloc(0));
  const isSame = isWhole(bytes) && bytes.subarray(-32).toString('hex') === memory.snapshot.sha256;
  const found = isSame ? 'intact' : 'checksum mismatch';
  checks.that('ichor decrypts the earlier snapshot', code === 0 && isSame, code === 0 ? found : lastLine(output));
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
