import {
  abandonableAt,
  adviceFor,
  type JoinTarget,
  type OperationSpec,
  type OperationStage,
  type RotationSpec,
  type Target,
  targetsOfOperation,
  tracksOf,
  withRotationDefaults,
} from '../../../api/v1alpha1/index.ts';
import type { Context, Settings } from '../../rotation/context.ts';
import { setAsideWarnings } from '../../rotation/excluded.ts';
import { passesByItself } from '../../rotation/hold.ts';
import { joinPlan } from '../../rotation/join/plan.ts';
import { joinTargets } from '../../rotation/join/state.ts';
import { joinTrack } from '../../rotation/join/track.ts';
import { type KeyPlan, RESTART_MS } from '../../rotation/keys/plan.ts';
import type { Observation } from '../../rotation/observation.ts';
import { type RefusedTarget, refusedTargets, startBlocker } from '../../rotation/refused-targets.ts';
import { stagesFor } from '../../rotation/stages.ts';
import { stageSummary } from '../../rotation/summaries.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { idleOptionWarnings } from '../../rotation/workloads/plan.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { type KeyRotationPlan, planKeyRotation } from '../keys/plan.ts';
import { draftOperation, type SpecChange } from '../operations.ts';
import { type CaRotationPlan, type NamedPlan, planCaRotation } from '../plan/plan.ts';
import { caRotationRequest, settingsOf } from '../request.ts';

/** What a rotation of any set of secrets will do. It holds no secret. */
export interface RotationPlanValue {
  readonly targets: readonly Target[];
  readonly compromised: boolean;
  readonly nodes: readonly { readonly name: string; readonly role: string; readonly address: string }[];
  readonly stages: readonly { readonly name: OperationStage; readonly summary: string }[];
  readonly apiServerRestarts: number;
  readonly reboots: NamedPlan['reboots'];
  /** Without the hand-off, the rewrites and the wait for tokens. */
  readonly aboutMs: number;
  readonly warnings: readonly string[];
  readonly pointOfNoReturn: { readonly stage: OperationStage; readonly why: string };
  /** The targets that this cluster cannot rotate. */
  readonly refused: readonly RefusedTarget[];
  /** The details for each family of secrets. */
  readonly ca?: NamedPlan;
  readonly keys?: KeyPlan;
  readonly join: readonly JoinTarget[];
}

/** A planned rotation. `startOperation` takes it as it is. */
export interface RotationPlan {
  readonly spec: OperationSpec;
  readonly value: RotationPlanValue;
  /** Why the rotation cannot start now. */
  readonly blocked: { readonly message: string; readonly advice: string } | undefined;
  readonly observation: Observation;
  readonly ca: CaRotationPlan | undefined;
  readonly keys: KeyRotationPlan | undefined;
}

/** The spec of a rotation, with defaults for everything that the user left out. */
export function rotationSpec(rotation: RotationSpec, given: SpecChange = {}): OperationSpec {
  const defaults = { paused: false, restartWorkloads: 'System', previousBundle: 'Archive' } as const;
  return withRotationDefaults({ ...defaults, ...given, type: 'Rotation', rotation });
}

/** Inspects the cluster and plans a rotation. Changes nothing. After a leak, the spec lists the nodes that the plan shows. */
export async function planRotation(
  cluster: ClusterContext,
  asked: OperationSpec,
  rehearsal: { readonly settleMs?: number } = {},
): Promise<RotationPlan> {
  const settings = settingsOf(rehearsal);
  const observation = await observeForPlan(cluster, asked, settings);
  const context = contextOf(observation, settings);
  const blocker = startBlocker(observation, settings);
  const refused = blocker === undefined ? [] : refusedTargets(observation, settings);
  const { type: _type, paused: _paused, caRotation, keyRotation, rotation, ...common } = asked;
  const plans = (track: 'ca' | 'keys'): boolean => blocker === undefined && tracksOf(asked).includes(track);
  const ca = plans('ca')
    ? await planCaRotation(
        cluster,
        { ...caRotationRequest(caRotation?.targets, common), ...rehearsal },
        { isPart: true },
      )
    : undefined;
  const keys = plans('keys')
    ? await planKeyRotation(cluster, { ...common, type: 'KeyRotation', paused: false, keyRotation, rotation }, settings)
    : undefined;
  const nodes = context.observation.machines.map(({ name, address }) => ({ name, address }));
  const value = planValue(context, { ca: ca?.value, keys: keys?.value, refused });
  return {
    spec: rotation?.compromised ? { ...asked, rotation: { ...rotation, nodes } } : asked,
    value,
    blocked: blocker ? refusal(value, blocker) : (ca?.blocked ?? keys?.blocked),
    ...{ observation, ca, keys },
  };
}

/** One late answer is no reason to refuse, so a blocker that may pass by itself is checked twice. */
async function observeForPlan(
  { view, clock }: ClusterContext,
  spec: OperationSpec,
  settings: Settings,
): Promise<Observation> {
  // Fails with the cause if no control plane answers.
  await view.controlPlanes();
  const operation = draftOperation(spec, clock.now());
  const first = await view.observe(operation);
  const blocker = startBlocker(first, settings);
  return blocker !== undefined && passesByItself(blocker) ? view.observe(operation) : first;
}

function refusal(
  { targets, refused }: RotationPlanValue,
  blocker: Pick<RefusedTarget, 'reason' | 'message'>,
): RotationPlan['blocked'] {
  const possible = targets.filter((target) => !refused.some((each) => each.target === target));
  // A worker that is off stops only some targets, but it is no limit of the cluster.
  if (refused.length === 0 || possible.length === 0 || blocker.reason === 'MachineUnknown')
    return { message: blocker.message, advice: adviceFor(blocker.reason) };
  const causes = [...Map.groupBy(refused, ({ message }) => message)].map(
    ([message, group]) => `${group.map(({ target }) => target).join(', ')}: ${message}`,
  );
  return {
    message: `this cluster cannot rotate ${causes.join('; ')}`,
    advice: `Nothing was changed. To rotate the other secrets, use --only ${possible.join(',')}`,
  };
}

interface Parts {
  readonly ca: NamedPlan | undefined;
  readonly keys: KeyPlan | undefined;
  readonly refused: readonly RefusedTarget[];
}

function planValue(context: Context, { ca, keys, refused }: Parts): RotationPlanValue {
  const { operation, machines } = context.observation;
  const targets = targetsOfOperation(operation);
  const join = joinTargets(context.observation);
  const planes = machines.filter(({ role }) => role === 'controlplane').length;
  const stages = stagesFor(context);
  // The tracks share their applies, so the one with the most restarts sets the number.
  const caRestarts = context.targets.some((target) => target.restartsApiServer) ? 3 * planes : 0;
  const joinRestarts = join.length > 0 && joinTrack.restartsApiServer(context) ? planes : 0;
  const apiServerRestarts = Math.max(caRestarts, joinRestarts, keys?.apiServerRestarts ?? 0);
  const stage = stages.find((each) => !abandonableAt(each, targets).abandonable) ?? 'Finalizing';
  const joining = joinPlan(context);
  const compromised = operation.spec.rotation?.compromised === true;
  const reboots = {
    atLeast: (ca?.reboots.atLeast ?? 0) + joining.reboots,
    atMost: (ca?.reboots.atMost ?? 0) + joining.reboots,
  };
  // An option that one part does not use may affect another.
  const idleInParts = idleOptionWarnings(operation.spec, {
    changesRootCa: false,
    changesSigner: false,
    reboots: false,
  });
  // After a leak, Rolling is the default and no choice of the user's.
  const isDefault = compromised && operation.spec.restartWorkloads === 'Rolling';
  const chosen: OperationSpec = isDefault ? { ...operation.spec, restartWorkloads: 'System' } : operation.spec;
  return {
    targets,
    compromised,
    nodes: machines.map(({ name, role, address }) => ({ name, role, address })),
    stages: stages.map((name) => ({
      name,
      summary: (keys?.swapsSigner && SWAP_SUMMARIES[name]) ?? stageSummary(operation.spec, name),
    })),
    apiServerRestarts,
    reboots,
    aboutMs: (ca?.aboutMs ?? RESTART_MS) + (apiServerRestarts - caRestarts) * RESTART_MS + joining.aboutMs,
    warnings: [
      ...new Set([
        ...(compromised ? LEAK_WARNINGS : []),
        ...setAsideWarnings({ operation, machines: context.setAside ?? [] }),
        ...(join.length > 0 ? JOIN_WARNINGS : []),
        ...joining.warnings,
        ...(planes === 1 && machines.length > 1 && join.includes('talos-token') ? [ONE_TRUSTD] : []),
        ...(compromised && ca?.publishesRootCaBundle ? [BUNDLE_AFTER_LEAK] : []),
        ...[ca, keys].flatMap((part) => part?.warnings ?? []).filter((each) => !idleInParts.includes(each)),
        ...idleOptionWarnings(chosen, {
          changesRootCa: targets.includes('kubernetes'),
          changesSigner: targets.includes('service-account'),
          reboots: reboots.atMost > 0,
        }),
      ]),
    ],
    pointOfNoReturn: { stage, why: abandonableAt(stage, targets).why },
    refused,
    ...(ca && { ca }),
    ...(keys && { keys }),
    join,
  };
}

const SWAP_SUMMARIES: Readonly<Partial<Record<OperationStage, string>>> = {
  Accepting: 'verify the current key',
  Issuing: 'replace the key, which invalidates every token',
  Rewriting: 'restart the workloads',
  Dropping: 'verify the new key',
};

const LEAK_WARNINGS: readonly string[] = [
  'Someone who uses the old secrets during the rotation can read the new ones. Restrict ports 50000, 50001, 6443, 2379, 2380, 2383 and 10250 first.',
];

const BUNDLE_AFTER_LEAK =
  'After a leak, the root CA bundle is removed at the end of Issuing, and workloads restart again so that none trusts the old CA. If that CA signed the serving certificates of kubelets, clients that verify them (metrics-server) fail from then until Dropping.';

const ONE_TRUSTD =
  'Do not reboot a worker during Accepting. The only control plane changes its Talos token first, and a worker that boots with the other token has no Talos API.';

const JOIN_WARNINGS: readonly string[] = [
  'From Accepting on, a machine config from the old bundle cannot join the cluster. Pause autoscalers, and regenerate saved configs afterwards.',
  'Join secrets are never rolled back. An abort finishes replacing them and writes them to the bundle.',
];
