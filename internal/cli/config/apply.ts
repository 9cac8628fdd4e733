import { controllerOwner, DIRECTORY_OWNER } from '../../operations/claim.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { type ApplyPlan, type ApplyRequest, applyConfigs, planConfigApply } from '../../operations/config/apply.ts';
import { flag, type Invocation } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, openTarget } from '../open-target.ts';

/** `ichor config apply` */
export async function runConfigApply(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const { clock } = environment;
  const dryRun = flag(options, 'dryRun');
  const request = { trustRetiredCa: flag(options, 'trustRetiredCa'), skipReboots: flag(options, 'skipReboots') };
  await using cluster = await openTarget(invocation, { bundle: true, ...(!dryRun && { purpose: 'applying configs' }) });
  await using leased =
    cluster.kind === 'controller' && !dryRun
      ? await (await import('./lease.ts')).takeLease(cluster, environment)
      : undefined;
  const ports = { store: (leased ?? cluster).store, connections: await environment.connections(), clock };
  const owner = cluster.kind === 'controller' ? controllerOwner(await cluster.store.readCluster()) : DIRECTORY_OWNER;
  const plan = await planConfigApply(ports, request, owner);
  const { identity, blocked } = plan;
  if (identity !== undefined)
    checkClusterName(expectedName(cluster, invocation), [{ name: identity.name, by: 'its control planes' }]);
  const heading = identity ? `Cluster ${identity.name} (${identity.endpoint})` : await clusterHeading(cluster);
  output.say([heading, ...planLines(plan, request)].join('\n'));
  const result = { drift: plan.drift, rebootRequired: plan.rebootRequired, applied: false };
  if (blocked !== undefined && !dryRun) throw blocked;
  if (dryRun || plan.next === undefined) {
    const text = blocked === undefined ? 'Nothing was changed.' : `Blocked: ${blocked.message}\n${blocked.advice}`;
    await output.result({ ...result, blocked: blocked?.message ?? null }, text);
    return 'ok';
  }
  if (!(await confirm(invocation, heading, 'Bring the nodes back to the bundle?'))) return 'declined';
  const skipped = await applyConfigs(ports, request, {
    signal: environment.interrupted,
    say: (line) => output.say(line),
  });
  await output.result(
    { ...result, rebootRequired: skipped, applied: true, blocked: null },
    `Every node matches the bundle.${skipped.length === 0 ? '' : ` To finish, reboot one at a time: ${skipped.join(', ')}`}`,
  );
  return 'ok';
}

function planLines({ drift, rebootRequired, next, blocked }: ApplyPlan, { skipReboots }: ApplyRequest): string[] {
  const lines = drift.length === 0 ? ['Found no drift.'] : ['Drift:', ...drift.map((line) => `  ${line}`)];
  if (rebootRequired.length > 0)
    lines.push(`Reboot required, so that etcd reloads its CAs: ${rebootRequired.join(', ')}`);
  if (!skipReboots && (rebootRequired.length > 0 || drift.some((line) => line.includes(', etcd: ')))) {
    lines.push(
      'Ichor drains and reboots control planes where etcd needs it. A drain deletes emptyDir data and pods without a',
      'controller, and a single control plane is unavailable while it reboots. To reboot them yourself, use --skip-reboots.',
    );
  }
  if (next !== undefined && blocked === undefined) lines.push(`First step: ${next}`);
  return lines;
}
