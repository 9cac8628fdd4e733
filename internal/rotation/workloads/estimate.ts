import { type OperationSpec, type OperationStage, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { TARGETS } from '../ca/targets/index.ts';
import type { Settings } from '../context.ts';
import { changesSigner } from '../keys/targets.ts';
import { EVIDENCE_MS } from '../keys/token-renewal.ts';
import { type Note, notes } from '../notes.ts';
import type { Plan } from '../plan.ts';
import { isRestartedBy } from './model.ts';
import type { PlannedWorkload } from './plan.ts';
import { TURN_MS } from './restart.ts';
import { isUnaffected } from './verdict.ts';

/** What the workloads add to each stage, in ms. */
export type RestartTimes = Readonly<Partial<Record<OperationStage, number>>>;

/** The time to stop a pod, and to notice that its replacement is ready. */
const REPLACE_MS = 8_000;

/** The plan mentions no smaller saving. */
const NOTABLE_MS = 60_000;

/** Estimates the restarts of a rotation, and says what the policy `Needed` would save. */
export function plannedRestarts(
  spec: OperationSpec,
  settings: Settings,
  plan: Plan,
  workloads: readonly PlannedWorkload[],
): { readonly times: RestartTimes; readonly notes: Note[] } {
  const times = restartTimes(spec, settings, plan, workloads);
  if (restartPolicyOf(spec) !== 'Rolling') return { times, notes: [] };
  const needed = workloads.filter(({ mayBeSpared }) => !mayBeSpared);
  const savedMs =
    totalOf(times) - totalOf(restartTimes({ ...spec, restartWorkloads: 'Needed' }, settings, plan, needed));
  const minutes = (ms: number): string => `${Math.round(ms / 60_000)} min`;
  const text = `Restarting workloads takes about ${minutes(totalOf(times))}. Restarting only those that need it saves up to ${minutes(savedMs)}.`;
  return { times, notes: notes('check', savedMs >= NOTABLE_MS && [text, 'Use --restart-policy needed.']) };
}

/** The sum over all stages. */
export function totalOf(times: RestartTimes): number {
  return sum(Object.values(times));
}

function restartTimes(
  spec: OperationSpec,
  settings: Settings,
  { targets, ca, compromised }: Plan,
  workloads: readonly PlannedWorkload[],
): RestartTimes {
  const selected = workloads.filter((each) => isRestartedBy(restartPolicyOf(spec), each));
  const ms = roundMs(selected, settings);
  const changesRootCa = ca?.targets.some(({ name }) => TARGETS[name].published === 'client');
  const hasBundle = ca?.publishesRootCaBundle === true;
  // A restart in Issuing serves both the CA and the key.
  const inIssuing = changesRootCa && (compromised || !hasBundle);
  return {
    Accepting: hasBundle ? ms : 0,
    Issuing: inIssuing ? ms : 0,
    Rewriting: changesSigner(targets) && !inIssuing ? ms + tokenCheckMs(spec, settings, workloads) : 0,
  };
}

/** Under `Needed`, Ichor first waits to see which applications reread their tokens. */
function tokenCheckMs(spec: OperationSpec, settings: Settings, workloads: readonly PlannedWorkload[]): number {
  const isChecked =
    restartPolicyOf(spec) === 'Needed' &&
    spec.keyRotation?.oldTokens !== 'Invalidate' &&
    workloads.some((each) => each.system === undefined && !isUnaffected(each));
  return isChecked ? Math.min(EVIDENCE_MS, settings.tokenWaitLimitMs ?? EVIDENCE_MS) : 0;
}

/** One restart of each workload. System roles and workloads that go down take turns, and the others overlap. */
function roundMs(workloads: readonly PlannedWorkload[], { restartsAtOnce }: Settings): number {
  const turns = Map.groupBy(workloads, ({ owner, system, goesDown }) => (goesDown ? owner : system));
  return sum(
    [...turns.values()].map((together) => {
      const times = together.map(({ pods, batches = pods, startMs = 0 }) => batches * (startMs + REPLACE_MS));
      const [slowest = 0, ...others] = times.sort((a, b) => b - a);
      return Math.round(slowest + sum(others.map((ms) => Math.min(ms, TURN_MS))) / restartsAtOnce);
    }),
  );
}

function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}
