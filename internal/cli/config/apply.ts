import { tmpdir } from 'node:os';
import type { EvacuationHook } from '../../engine/index.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { checkHook, createEvacuationHook } from '../../operations/hook/evacuation-hook.ts';
import { approvalAdvice, unapprovedText } from '../../operations/recovery/approval.ts';
import { planOnceReported } from '../../operations/recovery/await-kubelets.ts';
import type { ApplyRequest } from '../../operations/recovery/draft-repair.ts';
import type { ApplyPlan } from '../../operations/recovery/plan-repair.ts';
import { repairBlocks } from '../../operations/recovery/repair-blocks.ts';
import { applyConfigs } from '../../operations/recovery/run-repair.ts';
import { someNames } from '../../rotation/names.ts';
import { flag, type Invocation, list } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, type OpenedTarget, openTarget, refuseOptions, remedyCommands } from '../open-target.ts';
import { evacuationHookOf } from '../rotate/request.ts';
import { checkRecipients, checkSealing } from '../rotate/sealing.ts';
import { assessmentLines, closingAssessment } from '../status/findings.ts';
import { repairRun } from './repair-run.ts';

/** `ichor config apply` */
export async function runConfigApply(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const { clock } = environment;
  const dryRun = flag(options, 'dryRun');
  const excludeNodes = list(options, 'excludeNode');
  const spec = {
    ...(excludeNodes && { excludeNodes }),
    repair: { skipReboots: flag(options, 'skipReboots') },
    ...evacuationHookOf(options, environment.workingDirectory),
  };
  if (spec.evacuationHook !== undefined) await checkHook(spec.evacuationHook);
  await using cluster = await openTarget(invocation, { bundle: true, ...(!dryRun && { purpose: 'applying configs' }) });
  await using leased =
    cluster.kind === 'controller' && !dryRun
      ? await (await import('./lease.ts')).takeLease(cluster, environment)
      : undefined;
  const evacuation = hookFor(invocation, cluster, spec.evacuationHook);
  const ports = { store: (leased ?? cluster).store, connections: await environment.connections(), clock, evacuation };
  const request = {
    trustRetiredCa: flag(options, 'trustRetiredCa'),
    spec,
    approved: list(options, 'approveNode'),
  };
  if (cluster.kind === 'directory') await checkRecipients(options, cluster.store);
  else refuseOptions(options, ['recipient'], 'works only with a cluster directory, not with the controller');
  const plan = await planOnceReported({ ...ports, commandText: remedyCommands(invocation, cluster) }, request, {
    signal: environment.interrupted,
    say: (line) => output.say(line),
  });
  if (plan.next !== undefined && plan.blocked === undefined) await checkSealing(cluster.store);
  const { identity, blocked } = plan;
  if (identity !== undefined)
    checkClusterName(expectedName(cluster, invocation), [{ name: identity.name, by: 'its control planes' }]);
  const heading = identity ? `Cluster ${identity.name} (${identity.endpoint})` : await clusterHeading(cluster);
  output.say([heading, ...planLines(plan, request)].join('\n'));
  const unapproved = plan.unapproved.map(({ name }) => name);
  const drift = plan.drift.map(({ line }) => line);
  const result = { drift, rebootRequired: plan.rebootRequired, unapproved, applied: false };
  if (blocked !== undefined && !dryRun) throw blocked;
  if (dryRun || plan.next === undefined)
    return await endUnchanged(invocation, { cluster, plan, result }, await repairBlocks(ports, plan));
  if (!(await confirm(invocation, heading, 'Bring the nodes back to the bundle?'))) return 'declined';
  const skipped = await applyConfigs(ports, request, plan, await repairRun(invocation, cluster));
  if (skipped === undefined) {
    await output.result({ ...result, blocked: null }, 'The repair was aborted. Repaired nodes stay repaired.');
    return 'abandoned';
  }
  const assessment = await closingAssessment(invocation, cluster);
  await output.result(
    { ...result, ...assessment, rebootRequired: skipped, applied: true, blocked: null },
    [...summaryLines(plan, skipped), ...assessmentLines(invocation, cluster, assessment)].join('\n'),
  );
  return unapproved.length === 0 ? 'ok' : 'check-failed';
}

/** Ends a run that changes no node. `blocks` would stop the repair once it has started. */
async function endUnchanged(
  invocation: Invocation,
  { cluster, plan, result }: { readonly cluster: OpenedTarget; readonly plan: ApplyPlan; readonly result: object },
  blocks: readonly string[],
): Promise<ExitName> {
  const { output } = invocation;
  if (blocks.length === 0) {
    const text = await unchangedText(invocation, cluster, plan);
    await output.result({ ...result, blocked: plan.blocked?.message ?? null }, text);
    return plan.blocked?.exit ?? 'ok';
  }
  const lines = [
    'The repair would start, and then block:',
    ...blocks.map((each) => `  ${each}`),
    'Fix the cause, or use --skip-reboots. Nothing was changed.',
  ];
  await output.result({ ...result, blocked: blocks.join('\n') }, lines.join('\n'));
  return 'check-failed';
}

/**
 * The closing message of a run that changed no node. If there was nothing to repair, it also lists the findings that a
 * repair does not fix.
 */
async function unchangedText(
  invocation: Invocation,
  cluster: OpenedTarget,
  { blocked, next }: ApplyPlan,
): Promise<string> {
  if (blocked !== undefined) return `Blocked: ${blocked.message}\n${blocked.advice}`;
  const assessment = next === undefined ? await closingAssessment(invocation, cluster) : { findings: [] };
  const hasResealed = cluster.kind === 'directory' && cluster.store.hasResealed;
  return [
    hasResealed ? "No node was changed. Ichor's files are now encrypted like the bundle." : 'Nothing was changed.',
    ...assessmentLines(invocation, cluster, assessment),
  ].join('\n');
}

/**
 * Creates the runner of evacuation hooks. For a TalosCluster it runs only the program given with `--evacuation-hook`,
 * because someone else may have written the spec of the TalosOperation.
 */
function hookFor({ environment }: Invocation, cluster: OpenedTarget, named: string | undefined): EvacuationHook {
  const isLocal = cluster.kind === 'directory';
  const directory = isLocal ? cluster.directory : tmpdir();
  const hook = createEvacuationHook({ env: environment.env, directory, signal: environment.interrupted });
  const found = 'was not named with --evacuation-hook';
  return { ask: async (call) => (isLocal || call.program === named ? hook.ask(call) : { outcome: 'Refused', found }) };
}

const AFTER_RESTORE = [
  'If etcd was restored from a snapshot:',
  '  Restart the workloads that started meanwhile, because they may have read an old Kubernetes CA.',
  '  Restart those that watch the API and ran through it, such as kube-proxy, DNS, the CNI and operators.',
  '  Check ichor cluster access for tokens and bindings that were removed after the snapshot.',
  '  Recreate the token Secrets that an old service-account key signed.',
];

function summaryLines(plan: ApplyPlan, rebootRequired: readonly string[]): string[] {
  const excluded = plan.spec.excludeNodes ?? [];
  const others = excluded.length === 0 ? '' : ` but ${excluded.join(', ')}`;
  const reboots = rebootRequired.length === 0 ? '' : ` To finish, reboot one at a time: ${rebootRequired.join(', ')}`;
  return [`Every node${others} matches the bundle.${reboots}`, ...(plan.looksRestored ? AFTER_RESTORE : [])];
}

function skippedLines({ unapproved }: ApplyPlan): string[] {
  if (unapproved.length === 0) return [];
  return [`Skipped: ${unapprovedText(unapproved)}.`, approvalAdvice(unapproved.map(({ name }) => name))];
}

function noDriftText({ observation: { machines } }: ApplyPlan): string {
  const unread = machines.filter(({ talos }) => !talos.known).map(({ name }) => name);
  if (unread.length === machines.length) return 'Could not read any node, so drift is unknown.';
  return unread.length === 0
    ? 'Found no drift.'
    : `Could not read ${someNames(unread)}. The other nodes have no drift.`;
}

function planLines(plan: ApplyPlan, { spec }: ApplyRequest): string[] {
  const { drift, rebootRequired, next, blocked } = plan;
  const lines = drift.length === 0 ? [noDriftText(plan)] : ['Drift:', ...drift.map(({ line }) => `  ${line}`)];
  if (rebootRequired.length > 0)
    lines.push(`Reboot required, so that etcd reloads its CAs: ${rebootRequired.join(', ')}`);
  if (!spec.repair?.skipReboots && (rebootRequired.length > 0 || drift.some(({ target }) => target === 'etcd'))) {
    lines.push(
      'Ichor drains and reboots control planes where etcd needs it. A drain deletes emptyDir data and pods without a',
      'controller, and a single control plane is unavailable while it reboots. To reboot them yourself, use --skip-reboots.',
    );
  }
  if (plan.movesData) {
    lines.push(
      plan.looksRestored
        ? 'Ichor rewrites the objects in etcd with the current key, removes the retired keys, and compacts and defragments etcd.'
        : 'Ichor rewrites the objects in etcd with the current key, and then removes the other keys and key names.',
      'Each kube-apiserver restarts up to five times, one at a time. The bundle does not change.',
    );
  } else if (drift.some(({ target }) => target === 'etcd-encryption')) {
    lines.push(
      'Secrets that were written with the retired key keep a restarted API server from becoming ready. If that happens,',
      'run ichor etcd reencrypt while this command waits.',
    );
  }
  if (next !== undefined && blocked === undefined) lines.push(...skippedLines(plan), `First step: ${next}`);
  return lines;
}
