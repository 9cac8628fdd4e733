import {
  abandonableAt,
  type JoinTarget,
  type OperationStage,
  restartPolicyOf,
  type Target,
  targetsOfOperation,
  tracksOf,
} from '../../api/v1alpha1/index.ts';
import { type CaPlan, planOf } from './ca/plan.ts';
import { type Durations, durationsOf, outagesOf, type PlanOutage } from './ca/plan-durations.ts';
import { caNotes } from './ca/plan-warnings.ts';
import { type Context, controlPlanes } from './context.ts';
import { endpointNotes } from './endpoint-notes.ts';
import { costsOf, countOf, timeOf, workLeft } from './estimate.ts';
import { joinPlan } from './join/plan.ts';
import { joinTargets } from './join/state.ts';
import { joinTrack } from './join/track.ts';
import { keysOf } from './keys/context.ts';
import { type KeyPlan, planKeys, RESTART_MS } from './keys/plan.ts';
import { changesSigner } from './keys/targets.ts';
import { kubeletNotes } from './kubelet-notes.ts';
import { setAsideWarnings } from './membership/exclusions.ts';
import { concernsWorkers } from './membership/participation.ts';
import { type Note, notes } from './notes.ts';
import type { Observation } from './observation.ts';
import { guestNotes } from './reboot/guests.ts';
import { mayReboot } from './reboot/need.ts';
import { type SourceFacts, sourceFacts } from './source/plan.ts';
import { stagesFor } from './stages.ts';
import { stageSummary } from './summaries.ts';
import { contextOf } from './tracks.ts';
import { upgraderWarnings } from './upgraders/wait.ts';
import { idleOptionWarnings } from './workloads/plan.ts';

/** What a rotation of any set of secrets will do. It holds no secret. Its fields are public JSON output. */
export interface Plan {
  readonly targets: readonly Target[];
  readonly compromised: boolean;
  readonly nodes: readonly { readonly name: string; readonly role: string; readonly address: string }[];
  readonly stages: readonly { readonly name: OperationStage; readonly summary: string }[];
  readonly apiServerRestarts: number;
  readonly reboots: CaPlan['reboots'];
  readonly rebootsWorkers: boolean;
  readonly outages: readonly PlanOutage[];
  /** The estimated duration, without the hand-off and waiting for tokens to be renewed. */
  readonly aboutMs: number;
  readonly notes: readonly Note[];
  readonly pointOfNoReturn: { readonly stage: OperationStage; readonly why: string };
  /** The detailed plans for each kind of secret, starting with the CAs. */
  readonly ca?: CaPlan;
  readonly keys?: KeyPlan;
  readonly join: readonly JoinTarget[];
  /** The supplied bundle to rotate to. Absent if Ichor generates the secrets. */
  readonly source?: SourceFacts | undefined;
}

/** Builds one plan for the CAs, keys and join secrets, from an observation of an operation that has not started. */
export function planFor(observation: Observation, settings: Context['settings'], measured: Partial<Durations>): Plan {
  const context = contextOf(observation, settings);
  const { operation, machines } = context.observation;
  const [tracks, targets] = [tracksOf(operation.spec), targetsOfOperation(operation)];
  const ca = tracks.includes('ca') ? planOf(observation, settings, measured) : undefined;
  const keys = tracks.includes('keys') ? planKeys(keysOf(context)) : undefined;
  const join = tracks.includes('join') ? joinPlan(context) : undefined;
  const planes = controlPlanes(context).length;
  const work = workLeft({ ...context, stage: 'Pending' }, keys?.apiServerRestarts);
  const joinRestarts = join && joinTrack.restartsApiServer(context) ? planes : 0;
  const restarts = countOf(work, 'caRestart') + countOf(work, 'keyRestart');
  const { atLeast = 0, atMost = 0 } = ca?.reboots ?? {};
  const joinReboots = join?.reboots ?? 0;
  const stages = stagesFor(context);
  const stage = stages.find((each) => !abandonableAt(each, targets).abandonable) ?? 'Finalizing';
  return {
    targets,
    compromised: operation.spec.rotation?.compromised === true,
    nodes: machines.map(({ name, role, address }) => ({ name, role, address })),
    stages: stages.map((name) => ({
      name,
      summary: (keys?.swapsSigner && SWAP_SUMMARIES[name]) ?? stageSummary(operation.spec, name),
    })),
    apiServerRestarts: restarts,
    reboots: { atLeast: atLeast + joinReboots, atMost: atMost + joinReboots },
    rebootsWorkers: joinReboots > 0 && machines.length > planes,
    outages: outagesOf(context, { restarts, reboots: atLeast || Math.min(joinReboots, planes) }, durationsOf(measured)),
    aboutMs: timeOf(work, costsOf(durationsOf(measured))) || RESTART_MS,
    notes: [
      ...commonNotes(context, atMost + joinReboots > 0),
      ...endpointNotes(context, restarts + atMost + joinReboots),
      ...kubeletNotes(context, {
        controlplane: restarts > 0,
        worker: restartsEveryKubelet(context, joinRestarts),
      }),
      ...(ca ? caNotes(context) : []),
      ...guestNotes(context),
      ...(keys?.notes ?? []),
      ...(join?.notes ?? []),
    ],
    pointOfNoReturn: { stage, why: abandonableAt(stage, targets).why },
    ...(ca && { ca }),
    ...(keys && { keys }),
    source: sourceFacts(observation),
    join: join ? joinTargets(observation) : [],
  };
}

function restartsEveryKubelet({ targets, observation: { operation } }: Context, joinRestarts: number): boolean {
  const renewsTokens = restartPolicyOf(operation.spec) === 'Needed' && changesSigner(targetsOfOperation(operation));
  return renewsTokens || joinRestarts > 0 || targets.some(({ restartsKubelet }) => restartsKubelet);
}

const SWAP_SUMMARIES: Readonly<Partial<Record<OperationStage, string>>> = {
  Accepting: 'verify the current key',
  Issuing: 'replace the key, which invalidates every token',
  Rewriting: 'restart the workloads',
  Dropping: 'verify the new key',
};

function commonNotes({ observation, setAside = [], settings, targets: cas }: Context, reboots: boolean): Note[] {
  const { operation, store } = observation;
  const { spec } = operation;
  const targets = targetsOfOperation(operation);
  const isLeak = spec.rotation?.compromised === true;
  const effects = {
    changesRootCa: cas.some(({ published }) => published === 'client'),
    changesSigner: changesSigner(targets),
    reboots,
  };
  return [
    ...notes(
      'risk',
      isLeak &&
        'Someone who uses the old secrets during the rotation can read the new ones. First restrict ports 50000, 50001, 6443, 2379, 2380, 2383 and 10250 to the nodes and your own addresses.',
      ...upgraderWarnings(observation),
      settings.tokenWaitLimitMs !== undefined && [
        `For rehearsals only: settle times and the wait for tokens are cut to ${settings.tokenWaitLimitMs / 1_000} s. On a real cluster, pods may get 401 until their token is renewed, extension API servers may miss the new aggregator CA, and a late API server may undo the reset of extension-apiserver-authentication.`,
        'Leave out --settle there.',
      ],
    ),
    ...notes(concernsWorkers(operation) ? 'risk' : 'check', ...setAsideWarnings({ operation, machines: setAside })),
    ...notes(
      'check',
      cas.length > 0 &&
        store.material !== undefined &&
        `rotation.yaml holds an unfinished rotation of ${cas.map(({ name }) => name).join(', ')}. Ichor resumes it with the same CAs and generates no new ones.`,
      spec.reboots === 'Needed' && !mayReboot(cas) && '--reboots has no effect, because the etcd CA is not rotated.',
      ...idleOptionWarnings(spec, effects),
      {
        text: 'Do not apply saved machine configs, add nodes from them or upgrade until the rotation is complete.',
        isGeneral: true,
        brief: 'Do not apply saved machine configs, add nodes or upgrade while this runs.',
      },
    ),
    ...notes(
      'background',
      isLeak &&
        effects.changesRootCa &&
        'After a leak, the root CA bundle is removed at the end of Issuing, and workloads restart again so that none trusts the old CA.',
    ),
  ];
}
