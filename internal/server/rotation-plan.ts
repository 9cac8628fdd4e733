import { create } from '@bufbuild/protobuf';
import { isCaTarget, KEY_TARGETS, type OperationSpec } from '../../api/v1alpha1/index.ts';
import { PlanOperationResponseSchema } from '../../proto/generated/ichor/v1/service_pb.ts';
import type { ClusterContext } from '../operations/cluster-view.ts';
import { OperationError } from '../operations/error.ts';
import { planRotation, type RotationPlan, type RotationPlanValue } from '../operations/rotation/plan.ts';
import { startOperation } from '../operations/start.ts';
import { RESTART_MS } from '../rotation/keys/plan.ts';
import { accessWarnings } from './clients.ts';
import { type RequestedPlan, seconds } from './requested-plan.ts';

/** Plans a rotation of any set of secrets. After a leak, it starts only with the nodes that the user has `reviewed`. */
export async function planTogether(
  context: ClusterContext,
  spec: OperationSpec,
  reviewed: readonly { readonly name: string; readonly address: string }[],
  rehearsal: { readonly settleMs?: number },
): Promise<RequestedPlan> {
  const plan = await planRotation(context, spec, rehearsal);
  const { value, blocked } = plan;
  const { targets, nodes, reboots } = value;
  const outages = outagesOf(value);
  const isAlone = nodes.filter(({ role }) => role === 'controlplane').length === 1;
  const response = create(PlanOperationResponseSchema, {
    targets: [...targets],
    caTargets: targets.filter(isCaTarget),
    keyTargets: KEY_TARGETS.filter((target) => targets.includes(target)),
    plan: {
      stages: value.stages
        .filter(({ name }) => name !== 'Pending')
        .map((stage) => ({
          ...stage,
          reboots: [...(value.ca?.stages.find(({ name }) => name === stage.name)?.reboots ?? [])],
        })),
      minReboots: reboots.atLeast,
      maxReboots: reboots.atMost,
      durationSeconds: seconds(value.aboutMs),
      downtimeSeconds: isAlone ? outages.reduce((sum, each) => sum + each.times * each.secondsEach, 0) : 0,
      outages,
      workloads: workloadsOf(plan),
      warnings: [
        ...value.warnings,
        ...accessWarnings(plan.observation.access),
        ...(value.keys ? ['The expected duration excludes rewriting objects and waiting for tokens.'] : []),
      ],
      pointOfNoReturn: value.pointOfNoReturn,
      approvedNodes: value.compromised ? nodes.map(({ name, address }) => ({ name, address })) : [],
      blocker: blocked?.message ?? '',
      advice: value.refused.length > 0 ? 'Leave those secrets out. Nothing was changed.' : (blocked?.advice ?? ''),
    },
  });
  return {
    response,
    start(name, annotations) {
      const stranger = nodes.find(
        (node) => !reviewed.some((each) => each.name === node.name && each.address === node.address),
      );
      if (reviewed.length > 0 && stranger !== undefined) {
        const problem = `node ${stranger.name} (${stranger.address}) is not among the approved nodes`;
        throw new OperationError('refused', problem, 'Review the plan again. Nothing was changed.');
      }
      return startOperation(context.store, plan, name, annotations);
    },
  };
}

/** The CA plan counts its own restarts and reboots. The other secrets may add restarts. */
function outagesOf({
  ca,
  apiServerRestarts,
}: RotationPlanValue): { service: string; times: number; secondsEach: number }[] {
  return [
    { service: 'one kube-apiserver, while it restarts', times: apiServerRestarts, secondsEach: seconds(RESTART_MS) },
    ...(ca?.unavailable ?? [])
      .filter(({ what }) => /reboot/.test(what))
      .map(({ what, times, aboutMsEach }) => ({ service: what, times, secondsEach: seconds(aboutMsEach) })),
  ].filter(({ times }) => times > 0);
}

function workloadsOf({ ca, keys }: RotationPlan): { owner: string; pods: number; restartable: boolean }[] {
  const tokens = keys?.context.observation.tokens;
  const all = [
    ...(tokens?.known ? tokens.value.holders : []),
    ...(ca?.value.podsToRestart ?? []).map((workload) => ({ ...workload, pods: workload.pods.length })),
  ];
  return [...new Map(all.map((workload) => [workload.owner, workload])).values()];
}
