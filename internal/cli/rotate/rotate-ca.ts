import type { ClusterContext } from '../../operations/cluster-view.ts';
import { completionOf } from '../../operations/completion.ts';
import { dryRunCaRotation } from '../../operations/plan/dry-run.ts';
import { type CaRotationPlan, planCaRotation } from '../../operations/plan/plan.ts';
import { settingsOf } from '../../operations/request.ts';
import { checkResumable, startCaRotation } from '../../operations/start.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor } from '../open-target.ts';
import { workloadLines } from '../workloads-text.ts';
import { completionText } from './completion.ts';
import { dryRunText } from './dry-run-text.ts';
import { rotate } from './flow.ts';
import { planText } from './plan-text.ts';
import { type RotateRequest, readRequest } from './request.ts';
import { rollingOffer } from './rolling-offer.ts';
import type { ShownPlan } from './rotation.ts';

/** `ichor cluster rotate-ca` */
export function rotateCa(invocation: Invocation): Promise<ExitName> {
  const request = readRequest(invocation.options, invocation.environment.workingDirectory);
  return rotate(invocation, {
    command: 'rotate-ca',
    purpose: 'rotating certificate authorities',
    request,
    settings: settingsOf(request),
    plan: (context) => shownPlan(context, request, invocation.output.verbose),
    checkResumable: (operation) => checkResumable(operation, request),
    summary({ operation, observation }, cluster) {
      const value = completionOf(operation, observation);
      // With a controller, --merge could switch kubectl away from the management cluster.
      const merge =
        cluster.kind === 'directory' ? commandFor(invocation, cluster, 'cluster credentials --merge') : undefined;
      return { value, text: [completionText(value, merge), ...workloadLines(operation)].join('\n') };
    },
  });
}

async function shownPlan(context: ClusterContext, request: RotateRequest, verbose: boolean): Promise<ShownPlan> {
  const plan = await planCaRotation(context, request);
  const rolling: CaRotationPlan = { ...plan, request: { ...plan.request, restartWorkloads: 'Rolling' } };
  return {
    value: plan.value,
    targets: plan.request.targets,
    text: planText(plan.value, verbose),
    blocked: plan.blocked,
    hasHandoff: plan.value.stages.some(({ name }) => name === 'AwaitingCredentials'),
    start: (name, annotations) => startCaRotation(context.store, plan, name, annotations),
    recommendation: rollingOffer(request, plan.value.podsToRestart, (...args) =>
      startCaRotation(context.store, rolling, ...args),
    ),
    async dryRun() {
      const found = await dryRunCaRotation(context, plan);
      return {
        value: { dryRun: found.machines, kubernetes: found.kubernetes, evacuationHook: request.evacuationHook ?? null },
        text: dryRunText(plan, found),
      };
    },
  };
}
