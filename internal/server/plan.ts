import { create } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import {
  CA_TARGETS,
  isCaTarget,
  KEY_TARGETS,
  type Remedies,
  RestartPolicy,
  TARGETS,
  TalosOperation,
} from '../../api/v1alpha1/index.ts';
import {
  type CreateOperationRequest,
  type PlanOperationRequest,
  type PlanOperationResponse,
  PlanOperationResponseSchema,
} from '../../proto/generated/ichor/v1/service_pb.ts';
import type { ClusterIdentity } from '../operations/cluster-view.ts';
import { OperationError } from '../operations/error.ts';
import { isFreshBackup } from '../operations/plan/backup-note.ts';
import type { RotationPlan } from '../operations/plan/plan.ts';
import type { RotationRequest } from '../operations/request.ts';
import { COPIES_ELSEWHERE, type StaleCopy } from '../operations/stale/stale-copies.ts';
import type { PlanStage } from '../rotation/ca/plan.ts';
import { rebootsText } from '../rotation/ca/plan-order.ts';
import { RESTART_MS } from '../rotation/keys/plan.ts';
import { type Note, notes, noteText, ranked } from '../rotation/notes.ts';
import type { Plan } from '../rotation/plan.ts';
import { sourceLines } from '../rotation/source/plan.ts';
import { judged } from '../rotation/workloads/plan.ts';
import { commandWords, type Page, pageText } from './steps.ts';

type Request = Omit<PlanOperationRequest, '$typeName'> & Partial<Pick<CreateOperationRequest, 'approvedNodes'>>;

/** Translates a plan or create request. Errors: `usage` for invalid targets. */
export function requestOf(request: Request, settleMs: number | undefined): RotationRequest {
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
  return {
    command: (targets && 'rotate') ?? (keys && 'rotate-key') ?? 'rotate-ca',
    targets: targets ?? keys ?? cas,
    given: { ...restartsOf(request), ...rebootsOf(request) },
    rotation: compromised ? { compromised } : {},
    settleMs,
  };
}

function rebootsOf({ reboots }: Request): NonNullable<RotationRequest['given']> {
  if (!reboots) return {};
  const { options } = TalosOperation.shape.spec.shape.reboots.unwrap();
  const known = options.find((each) => each.toLowerCase() === reboots.toLowerCase());
  if (known !== undefined) return { reboots: known };
  const found = JSON.stringify(reboots.slice(0, 64));
  throw new OperationError('usage', `reboots: unknown value ${found}`, `Use ${options.join(' or ')}.`);
}

function restartsOf({
  restartWorkloads,
  restartPolicy,
  skipWorkloads = [],
  compromised,
}: Request): NonNullable<RotationRequest['given']> {
  const fields = TalosOperation.shape.spec.shape;
  const policy = restartPolicy || (restartWorkloads ? 'Rolling' : undefined);
  const known = RestartPolicy.options.find((each) => each.toLowerCase() === policy?.toLowerCase());
  if (policy !== undefined && known === undefined)
    throw new OperationError(
      'usage',
      `restart_policy: unknown policy ${JSON.stringify(policy.slice(0, 64))}`,
      `Use ${RestartPolicy.options.join(', ')}.`,
    );
  if (restartWorkloads && known !== 'Rolling')
    throw new OperationError('usage', 'restart_workloads means the restart_policy Rolling; set only one of them');
  if (compromised && known === 'System')
    throw new OperationError('usage', 'compromised cannot be combined with the restart_policy System');
  if (!fields.skipWorkloads.safeParse(skipWorkloads).success)
    throw new OperationError('usage', 'you can skip at most 500 workloads, with names of 1 to 400 characters');
  return { ...(known && { restartWorkloads: known }), ...(skipWorkloads.length > 0 && { skipWorkloads }) };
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

/** Throws `refused` if the cluster now has a node that was not in the plan that the user reviewed. */
export function checkReviewed({ nodes }: Plan, { approvedNodes }: CreateOperationRequest): void {
  const stranger = nodes.find(
    (node) => !approvedNodes.some((each) => each.name === node.name && each.address === node.address),
  );
  if (approvedNodes.length === 0 || stranger === undefined) return;
  const problem = `node ${stranger.name} (${stranger.address}) is not among the approved nodes`;
  throw new OperationError('refused', problem, 'Review the plan again. Nothing was changed.');
}

export function staleCopyNotes(copy: StaleCopy): Note[] {
  const { what, refresh, export: file } = copy;
  const text = `${what} will still hold the old keys.`;
  const draft = file && ([text, `${refresh} ichor cluster bundle-export --format ${file.format}`] as const);
  return notes(copy === COPIES_ELSEWHERE ? 'background' : 'check', draft ?? `${text} ${refresh}`);
}

/** A plan as the API shows it. */
export function planResponse(
  { value, blocked, workloads, spec, observation, estimate, isIdentityWeak }: RotationPlan,
  more: readonly Note[],
  page: Page,
  identity: ClusterIdentity | undefined,
): PlanOperationResponse {
  const { targets, nodes, reboots, keys, lastBackupAt, source } = value;
  const outages = value.outages.map(({ what, times, aboutMsEach }) => ({
    service: what,
    times,
    secondsEach: seconds(aboutMsEach),
  }));
  const isAlone = nodes.filter(({ role }) => role === 'controlplane').length === 1;
  const all = ranked([...value.notes, ...more]);
  return create(PlanOperationResponseSchema, {
    targets: [...targets],
    caTargets: targets.filter(isCaTarget),
    keyTargets: KEY_TARGETS.filter((target) => targets.includes(target)),
    plan: {
      clusterName: identity?.name ?? '',
      endpoint: identity?.endpoint ?? '',
      stages: value.stages.slice(1).map((stage) => ({
        ...stage,
        ...rebootsIn(value.ca?.stages.find(({ name }) => name === stage.name)),
        durationSeconds: seconds(stageMs(value, stage.name) + (estimate?.restartTimes?.[stage.name] ?? 0)) || undefined,
      })),
      minReboots: reboots.atLeast,
      maxReboots: reboots.atMost,
      rebootsWorkers: value.rebootsWorkers,
      durationSeconds: seconds(value.aboutMs + (keys?.tokenWaitMs ?? 0)),
      downtimeSeconds: isAlone ? outages.reduce((sum, each) => sum + each.times * each.secondsEach, 0) : 0,
      outages,
      workloads: judged(spec, workloads),
      warnings: all.map(noteText),
      notes: all,
      lastBackupAt: lastBackupAt === null ? undefined : timestampFromMs(Date.parse(lastBackupAt)),
      backupCommand:
        isIdentityWeak || isFreshBackup(lastBackupAt, observation.now)
          ? ''
          : commandWords('etcd backup now', page.selection),
      pointOfNoReturn: value.pointOfNoReturn,
      source: source && { name: source.name, fingerprint: source.fingerprint, details: sourceLines(source).slice(1) },
      approvedNodes: value.compromised ? nodes.map(({ name, address }) => ({ name, address })) : [],
      blocker: pageText(blocked?.message ?? '', page),
      advice: pageText(blocked?.possible ? adviceWithoutFlags(blocked.remedies) : (blocked?.advice ?? ''), page),
    },
  });
}

/** The CLI's advice for secrets that cannot be rotated names `--only`, which a form does not have. */
function adviceWithoutFlags(remedies: Remedies): string {
  return [...remedies.map(({ description }) => description), 'Nothing was changed.'].join(' ');
}

function rebootsIn(stage: PlanStage | undefined): { reboots: string[]; rebootsText?: string } {
  return stage?.reboots.length ? { reboots: [...stage.reboots], rebootsText: rebootsText(stage) } : { reboots: [] };
}

/** The estimated duration of a stage, or 0 if unknown. CAs and keys are applied together, so the slower one counts. */
function stageMs({ ca, keys }: Plan, stage: string): number {
  const steps = keys?.stages.find(({ name }) => name === stage)?.steps.length ?? 0;
  const keysMs = steps * RESTART_MS * (keys?.controlPlanes.length ?? 0);
  return Math.max(keysMs, ca?.stages.find(({ name }) => name === stage)?.aboutMs ?? 0);
}

function seconds(ms: number): number {
  return Math.round(ms / 1_000);
}
