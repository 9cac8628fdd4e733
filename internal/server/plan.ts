import { create } from '@bufbuild/protobuf';
import {
  CA_TARGETS,
  KEY_TARGETS,
  type OperationSpec,
  operationAbandonable,
  pendingStatus,
  TARGETS,
} from '../../api/v1alpha1/index.ts';
import {
  type CreateOperationRequest,
  type PlanOperationRequest,
  PlanOperationResponseSchema,
} from '../../proto/generated/ichor/v1/service_pb.ts';
import type { ClusterContext } from '../operations/cluster-view.ts';
import { OperationError } from '../operations/error.ts';
import { keyRotationSpec, planKeyRotation } from '../operations/keys/plan.ts';
import { planCaRotation } from '../operations/plan/plan.ts';
import { type CaRotationRequest, caRotationRequest, settingsOf } from '../operations/request.ts';
import { rotationSpec } from '../operations/rotation/plan.ts';
import type { StaleCopy } from '../operations/stale-copies.ts';
import { startCaRotation, startOperation } from '../operations/start.ts';
import type { Settings } from '../rotation/context.ts';
import { RESTART_MS } from '../rotation/keys/plan.ts';
import { type RequestedPlan, seconds } from './requested-plan.ts';
import { planTogether } from './rotation-plan.ts';

type Request = Omit<PlanOperationRequest, '$typeName'> & Partial<Pick<CreateOperationRequest, 'approvedNodes'>>;

/** Plans the rotation that a plan or create request describes. Errors: `usage` for invalid targets. */
export async function planRequested(
  context: ClusterContext,
  request: Request,
  settleMs: number | undefined,
): Promise<RequestedPlan> {
  const cas = targetsIn('ca_targets', request.caTargets, CA_TARGETS);
  const keys = targetsIn('key_targets', request.keyTargets, KEY_TARGETS);
  const targets = targetsIn('targets', request.targets, TARGETS);
  const { compromised, approvedNodes = [] } = request;
  if (targets && (cas ?? keys))
    throw new OperationError('usage', 'targets cannot be combined with ca_targets or key_targets');
  if (compromised && !targets) throw new OperationError('usage', 'compromised requires targets');
  if (approvedNodes.length > 0 && !compromised)
    throw new OperationError('usage', 'approved_nodes requires compromised');
  if (cas && keys)
    throw new OperationError(
      'usage',
      'set either ca_targets or key_targets: these fields cannot rotate both',
      'Use targets.',
    );
  const given = request.restartWorkloads ? { restartWorkloads: 'Rolling' as const } : {};
  const rehearsal = settleMs === undefined ? {} : { settleMs };
  if (targets) {
    const spec = rotationSpec({ targets, ...(compromised && { compromised }) }, given);
    return planTogether(context, spec, approvedNodes, rehearsal);
  }
  if (keys)
    return planKeys(context, keyRotationSpec({ ...given, keyRotation: { targets: keys } }), settingsOf(rehearsal));
  return planCas(context, { ...caRotationRequest(cas, given), ...rehearsal });
}

function targetsIn<T extends string>(field: string, given: readonly string[], known: readonly T[]): T[] | undefined {
  const unknown = given.find((name) => !known.includes(name as T));
  if (unknown !== undefined) {
    throw new OperationError(
      'usage',
      `${field}: unknown target ${JSON.stringify(unknown.slice(0, 64))}`,
      `Use ${known.join(', ')}.`,
    );
  }
  return given.length === 0 ? undefined : known.filter((name) => given.includes(name));
}

export function staleCopyWarning({ what, refresh, export: file }: StaleCopy): string {
  const command = file === undefined ? '' : ` ichor cluster bundle-export --format ${file.format} --to FILE`;
  return `${what} will still hold the old keys. ${refresh}${command}`;
}

async function planCas(context: ClusterContext, request: CaRotationRequest): Promise<RequestedPlan> {
  const plan = await planCaRotation(context, request);
  const { value, blocked } = plan;
  const response = create(PlanOperationResponseSchema, {
    caTargets: [...plan.request.targets],
    targets: [...plan.request.targets],
    plan: {
      stages: value.stages
        .filter(({ name }) => name !== 'Pending')
        .map(({ name, summary, reboots, aboutMs }) => ({
          name,
          summary,
          reboots: [...reboots],
          durationSeconds: aboutMs && seconds(aboutMs),
        })),
      minReboots: value.reboots.atLeast,
      maxReboots: value.reboots.atMost,
      durationSeconds: seconds(value.aboutMs),
      downtimeSeconds:
        value.controlPlanes.length > 1
          ? 0
          : seconds(value.unavailable.reduce((sum, each) => sum + each.times * each.aboutMsEach, 0)),
      outages: value.unavailable.map(({ what, times, aboutMsEach }) => ({
        service: what,
        times,
        secondsEach: seconds(aboutMsEach),
      })),
      workloads: value.podsToRestart.map((workload) => ({ ...workload, pods: workload.pods.length })),
      warnings: [...value.warnings],
      pointOfNoReturn: value.pointOfNoReturn,
      blocker: blocked?.message ?? '',
      advice: blocked?.advice ?? '',
    },
  });
  return {
    response,
    start: (name, annotations) => startCaRotation(context.store, plan, name, annotations),
  };
}

async function planKeys(context: ClusterContext, spec: OperationSpec, settings: Settings): Promise<RequestedPlan> {
  const plan = await planKeyRotation(context, spec, settings);
  const { value, blocked } = plan;
  const { tokens } = plan.context.observation;
  const { stage } = value.pointOfNoReturn;
  const stepMs = RESTART_MS * value.controlPlanes.length;
  const outage = {
    service: 'one kube-apiserver, while it restarts',
    times: value.apiServerRestarts,
    secondsEach: seconds(RESTART_MS),
  };
  const response = create(PlanOperationResponseSchema, {
    keyTargets: [...value.targets],
    targets: [...value.targets],
    plan: {
      stages: value.stages
        .filter(({ name }) => name !== 'Pending')
        .map(({ name, summary, steps }) => ({
          name,
          summary,
          durationSeconds: steps.length === 0 ? undefined : seconds(steps.length * stepMs),
        })),
      durationSeconds: seconds(value.aboutMs + (spec.restartWorkloads === 'Rolling' ? 0 : value.tokenWaitMs)),
      downtimeSeconds: value.controlPlanes.length > 1 ? 0 : outage.times * outage.secondsEach,
      outages: [outage],
      workloads: tokens?.known ? [...tokens.value.holders] : [],
      warnings: [...value.warnings, 'The expected duration excludes rewriting objects and restarting workloads.'],
      pointOfNoReturn: { stage, why: operationAbandonable({ spec, status: { ...pendingStatus(), stage } }).why },
      blocker: blocked?.message ?? '',
      advice: blocked?.advice ?? '',
    },
  });
  return { response, start: (name, annotations) => startOperation(context.store, plan, name, annotations) };
}
