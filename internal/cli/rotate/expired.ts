import {
  type CaTarget,
  REQUESTED_BY_ANNOTATION,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { expiredCas, expiryText, replacingWords } from '../../engine/expired-cas.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { draftOperation, operationName } from '../../operations/operations.ts';
import { planReplacement, replaceInBundle } from '../../operations/recovery/expired-cas.ts';
import type { ConfigPorts } from '../../operations/recovery/inspect.ts';
import { type ApplyPlan, type ApplyRequest, planConfigApply } from '../../operations/recovery/plan-repair.ts';
import { applyConfigs } from '../../operations/recovery/run-repair.ts';
import { type RotationRequest, specOf } from '../../operations/request.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, expectedName, remedyCommands, type Target } from '../open-target.ts';
import { createStepPrinter, stepOf } from '../progress/steps.ts';
import { section } from './plan-text.ts';

/** What the replacement needs of the rotate command. */
export interface Replacing {
  readonly cluster: Target;
  readonly request: RotationRequest;
  readonly underWay: TalosOperation | undefined;
  readonly requester: () => Promise<string>;
  /** Renews the local credentials. */
  readonly renew: () => Promise<void>;
}

const OUTAGE: Readonly<Partial<Record<CaTarget, readonly string[]>>> = {
  kubernetes: [
    'The Kubernetes API is unavailable until a control plane has the new CA. Every kubelet restarts.',
    'Pods that use the Kubernetes API must be restarted afterwards, and every kubeconfig must be replaced.',
  ],
  etcd: [
    'etcd and the Kubernetes API are unavailable until the control planes have rebooted. Ichor may ask you to reboot them together.',
    'Every control plane must be an endpoint in the talosconfig.',
  ],
};

/** Replaces an expired Kubernetes or etcd CA. `undefined` if there is none, so that an ordinary rotation can run. */
export async function replaceExpired(invocation: Invocation, replacing: Replacing): Promise<ExitName | undefined> {
  const { environment, options, output } = invocation;
  const { cluster, request, underWay } = replacing;
  const state = await cluster.store.readState();
  const targets = expiredCas(state, environment.clock.now());
  if (targets.length === 0 || (underWay !== undefined && underWay.status.stage !== 'Pending')) return undefined;
  const cause = expiryText(state, targets);
  checkRequest(invocation, replacing, { targets, cause });

  const dryRun = flag(options, 'dryRun');
  await using leased =
    cluster.kind === 'controller' && !dryRun
      ? await (await import('../config/lease.ts')).takeLease(cluster, environment)
      : undefined;
  const { store } = leased ?? cluster;
  const ports = { store, connections: await environment.connections(), clock: environment.clock };
  const { excludeNodes, previousBundle } = specOf(request);
  const repair: ApplyRequest = {
    trustRetiredCa: false,
    spec: { ...(excludeNodes && { excludeNodes }), repair: { skipReboots: false } },
    approved: request.approveNodes,
  };
  const plan = await planReplacement(ports, repair);
  const { identity } = plan;
  if (identity !== undefined)
    checkClusterName(expectedName(cluster, invocation), [{ name: identity.name, by: 'its control planes' }]);
  const heading = identity ? `Cluster ${identity.name} (${identity.endpoint})` : await clusterHeading(cluster);
  output.say([heading, ...planLines(plan, targets, cause)].join('\n'));
  if (dryRun) {
    await output.result({ expired: targets, blocked: null }, 'Nothing was changed.');
    return 'ok';
  }
  if (!(await confirm(invocation, heading, 'Replace the expired CA?'))) return 'declined';

  await replaceInBundle(ports, targets, previousBundle);
  const resume = commandFor(invocation, cluster, 'config apply');
  output.say(`The bundle has the new CA. If this command is interrupted, finish with: ${resume}`);
  if (!(await bringToNodes(invocation, replacing, { ports, repair }))) {
    await output.result({ end: 'gone', expired: targets }, `The repair was aborted. To finish, run: ${resume}`);
    return 'abandoned';
  }
  await replacing.renew();
  await output.result({ end: 'done', expired: targets }, summaryLines(targets).join('\n'));
  return 'ok';
}

/** Everything else needs a healthy cluster, so the expired CAs are replaced first and alone. */
function checkRequest(
  invocation: Invocation,
  { cluster, request, underWay }: Replacing,
  { targets, cause }: { readonly targets: readonly CaTarget[]; readonly cause: string },
): void {
  const asked = targetsOfOperation(draftOperation(specOf(request), 0));
  const isSame = asked.length === targets.length && targets.every((target) => asked.includes(target));
  const isPlain = !request.rotation?.compromised && text(invocation.options, 'to') === undefined;
  if (isSame && isPlain && underWay === undefined) return;
  const steps = [...(underWay ? [`operation abort ${underWay.metadata.name}`] : []), replacingWords(targets)];
  throw new CliError(
    'refused',
    `${cause}, and a rotation needs a healthy cluster`,
    [
      'Nothing was changed. First replace it, which is an outage:',
      ...steps.map((words) => `  ${commandFor(invocation, cluster, words)}`),
    ].join('\n'),
  );
}

function planLines({ observation }: ApplyPlan, targets: readonly CaTarget[], cause: string): string[] {
  const planes = observation.machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
  return [
    `Plan: replace ${targets.join(', ')} at once, because ${cause}`,
    `A new self-signed CA goes into the bundle, and then to every node that has the expired one, starting with ${planes.join(', ')}.`,
    ...section(
      'This is an outage:',
      targets.flatMap((target) => OUTAGE[target] ?? []),
    ),
    '',
    'Point of no return: the start.',
  ];
}

/** Returns false if the repair was aborted. */
async function bringToNodes(
  invocation: Invocation,
  { cluster, requester }: Replacing,
  { ports, repair }: { readonly ports: ConfigPorts; readonly repair: ApplyRequest },
): Promise<boolean> {
  const { environment, output } = invocation;
  const { clock } = ports;
  const plan = await planConfigApply(ports, repair);
  if (plan.blocked !== undefined) {
    const advice = `Fix the cause, then run: ${commandFor(invocation, cluster, 'config apply')}`;
    throw new CliError('unreachable', `cannot bring the new CA to the nodes: ${plan.blocked.message}`, advice);
  }
  const printStep = createStepPrinter(output, clock, remedyCommands(invocation, cluster));
  const prefix = cluster.kind === 'controller' ? `${cluster.store.name.slice(0, 36)}-` : '';
  const skipped = await applyConfigs(ports, repair, plan, {
    nameOf: (kind) => operationName(clock.now(), `${prefix}${kind}`),
    annotations: { [REQUESTED_BY_ANNOTATION]: await requester() },
    signal: environment.interrupted,
    show: ({ operation, observation }) =>
      printStep({ ...stepOf(operation.status), nodes: observation.machines.map(({ name }) => name) }),
  });
  return skipped !== undefined;
}

function summaryLines(targets: readonly CaTarget[]): string[] {
  return [
    `Replaced the expired CA: ${targets.join(', ')}. Every node matches the bundle.`,
    ...(targets.includes('kubernetes')
      ? ['Restart the pods that use the Kubernetes API, starting with the CNI, and replace every other kubeconfig.']
      : []),
    'Back up the bundle, and update every other copy of it and of the machine configs.',
  ];
}
