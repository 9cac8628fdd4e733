import {
  isAtLeast,
  type OperationStage,
  restartPolicyOf,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { Activity } from '../../rotation/clients/model.ts';
import { summarize } from '../../rotation/clients/summary.ts';
import { apisOf } from '../../rotation/clients/targets.ts';
import { participationOf } from '../../rotation/membership/participation.ts';
import { USERS_TURN } from '../../rotation/remedies/index.ts';
import { writeAccessBaseline } from '../../store/client-evidence.ts';
import { checksAccess, compareAccess } from '../access/observe.ts';
import type { Observed, ObserveInput } from '../observe/observe.ts';
import { createSession, type Session } from '../session.ts';
import { surveyOf } from '../workloads/survey.ts';
import { type ActivityReader, createActivityReader } from './reader.ts';

/** How far before a rotation the logs are read. A credential not seen in that time may be reported as unknown. */
export const LOOKBACK_MS = 3_600_000;

/** The pause between two reads. Each transfers the current audit file again, compressed. */
const PAUSE_MS = { usual: 60_000, auditAfterLeak: 180_000, waitingAtMost: 30_000, waitingAtLeast: 2_000 };

/** After a slow read, the pause is `factor` times the read's duration, unless a recent list of clients is needed. */
const SLOW_READ = { factor: 30, atMostMs: 600_000 };

/**
 * How long the final read of the logs may delay the end of an operation. `asked` applies after a leak, or if the
 * operation waits for clients.
 */
const LAST_READ_MS = { usual: 2_000, asked: 30_000 };

type Input = Omit<ObserveInput, 'operation'>;

/** The state of the background log reader for one operation. */
interface Run {
  readonly uid: string;
  readonly session: Session;
  readonly reader: ActivityReader;
  readonly stop: AbortController;
  activity?: Activity;
  /** Whether `session` has credentials yet. Until then, the reader uses the engine's session. */
  isConnected?: boolean;
  reading?: Promise<void> | undefined;
  /** When the last read ended, by the monotonic clock. */
  readAt: number;
  /** How long the last read took. */
  tookMs: number;
}

/**
 * Tracks which clients call the cluster's APIs during a rotation. It reads the logs in the background, over its own
 * connections, and never fails.
 */
export class ClientWatch {
  #run: Run | undefined;

  /** Lets the survey of workloads use this reader, so that the next observation does not download the logs again. */
  share(input: Input, operation: TalosOperation): void {
    const run = this.#runOf(input, operation);
    const isShared = run !== undefined && apisOf(targetsOfOperation(operation)).includes('kubernetes');
    surveyOf(input.session).sharedLogs = isShared ? (planes) => firstCoverage(run, planes) : undefined;
  }

  /** Adds the API clients found so far to an observation, and starts another read of the logs if one is due. */
  observe(input: Input, observed: Observed): Observed {
    const { operation } = observed.observation;
    const run = this.#runOf(input, operation);
    if (run === undefined || input.memory.machines.length === 0) return observed;
    if (input.ports.clock.monotonic() - run.readAt >= pauseMs(operation, run))
      void read(run, input, observed, run.isConnected ? auditReuseMs(operation) : PAUSE_MS.usual);
    return withClients(observed, run);
  }

  /** Collects data for the audit report: who has access at the start, and the access changes and clients at the end. */
  async beforeStage(input: Input, observed: Observed, stage: OperationStage): Promise<Observed> {
    const { operation, access } = observed.observation;
    // Save the list of who has access, to compare at the end. If saving fails, the report says it could not compare.
    if (access !== undefined)
      await writeAccessBaseline(input.ports.store, operation.metadata.uid, access).catch(() => {});
    if (stage !== 'Done') return observed;
    const isAfterLeak = checksAccess(operation);
    const run = this.#runOf(input, operation);
    if (run !== undefined && input.memory.machines.length > 0) {
      const isAsked = isAfterLeak || Boolean(operation.spec.waitForClientsSeconds);
      const timer = setTimeout(() => run.stop.abort(), LAST_READ_MS[isAsked ? 'asked' : 'usual']);
      await run.reading;
      await read(run, input, observed);
      clearTimeout(timer);
      this.close();
    }
    const { observation } = run === undefined ? observed : withClients(observed, run);
    const accessChanges = isAfterLeak ? await compareAccess(input, operation) : undefined;
    return { ...observed, observation: { ...observation, accessChanges } };
  }

  close(): void {
    this.#run?.stop.abort();
    this.#run?.session.close();
    this.#run = undefined;
  }

  #runOf({ ports, session: shared }: Input, operation: TalosOperation): Run | undefined {
    const { metadata, spec, status } = operation;
    const apis = apisOf(targetsOfOperation(operation));
    const isRunning = status.stage !== 'Pending' && status.stage !== 'Done';
    if (!isRunning || this.#run?.uid !== metadata.uid) this.close();
    if (!isRunning || apis.length === 0) return undefined;
    if (this.#run !== undefined) return this.#run;
    const session = createSession(ports);
    const lookbackMs = Math.max(LOOKBACK_MS, (spec.waitForClientsSeconds ?? 0) * 1_000);
    const since = Date.parse(metadata.creationTimestamp) - lookbackMs;
    const { callers } = surveyOf(shared);
    const reader = createActivityReader({
      session: { talos: (node, work) => (run.isConnected ? session : shared).talos(node, work) },
      clock: ports.clock,
      apis,
      since,
      onRequest: (each) => callers.add(each),
    });
    const run: Run = {
      uid: metadata.uid,
      session,
      reader,
      stop: new AbortController(),
      readAt: Number.NEGATIVE_INFINITY,
      tookMs: 0,
    };
    this.#run = run;
    return run;
  }
}

/** What the first read has covered. A process that resumes an operation needs that before it has observed the nodes. */
async function firstCoverage(
  run: Run,
  planes: Parameters<ActivityReader['read']>[0],
): Promise<Activity['coverage'] | undefined> {
  if (run.activity === undefined) await run.reading;
  if (run.activity !== undefined) return run.activity.coverage;
  const reading = run.reader.read(planes, run.stop.signal);
  run.reading = reading.then(() => {
    run.reading = undefined;
  });
  return (await reading).coverage;
}

function read(
  run: Run,
  { ports, identities, memory, session }: Input,
  { state, observation }: Observed,
  reuseMs = 0,
): Promise<void> {
  // An unreadable log blocks the wait for clients, so only the nodes that take part in the rotation are read.
  const machines = memory.machines.filter((each) => participationOf(observation.operation, each) === 'member');
  const startedAt = ports.clock.monotonic();
  const work = async (): Promise<void> => {
    run.session.network.nodes = session.network.nodes;
    run.session.network.givenEndpoints = session.network.givenEndpoints;
    run.session.use(await identities.talos(state, isAtLeast(observation.operation.status.stage, 'Issuing')));
    run.isConnected = true;
    run.activity = await run.reader.read(machines, run.stop.signal, reuseMs);
    surveyOf(session).callers.noteCoverage(run.activity.coverage);
    for (const machine of machines) run.session.forget(machine);
  };
  run.reading ??= work()
    // Ignore errors. Only issuing Ichor's client certificates can fail here, and the rotation itself reports that.
    .catch(() => undefined)
    .finally(() => {
      run.reading = undefined;
      run.readAt = ports.clock.monotonic();
      run.tookMs = run.readAt - startedAt;
    });
  return run.reading;
}

function pauseMs({ spec, status }: TalosOperation, { tookMs }: Run): number {
  // The logs show which pods reread their tokens, which ends the wait for them.
  if (restartPolicyOf(spec) === 'Needed' && status.reason === 'AwaitingTokens' && !spec.waitForClientsSeconds)
    return PAUSE_MS.waitingAtMost;
  const isNeeded = spec.waitForClientsSeconds || spec.rotation?.compromised || status.stage === 'AwaitingCredentials';
  if (!isNeeded) return Math.max(PAUSE_MS.usual, Math.min(tookMs * SLOW_READ.factor, SLOW_READ.atMostMs));
  if (!spec.waitForClientsSeconds || isAtLeast(status.stage, 'Dropping') || USERS_TURN.has(status.reason))
    return PAUSE_MS.usual;
  return Math.min(Math.max(spec.waitForClientsSeconds * 250, PAUSE_MS.waitingAtLeast), PAUSE_MS.waitingAtMost);
}

/**
 * After a leak, apid's logs are read every minute because they are short and a reboot erases them. The audit logs are
 * large and stay on disk, so they are read less often until a decision depends on them.
 */
function auditReuseMs({ spec, status }: TalosOperation): number {
  const isAwaited = spec.waitForClientsSeconds || status.stage === 'AwaitingCredentials';
  return spec.rotation?.compromised && !isAwaited ? PAUSE_MS.auditAfterLeak : 0;
}

function withClients(observed: Observed, { activity }: Run): Observed {
  const { observation } = observed;
  if (activity === undefined) return observed;
  return { ...observed, observation: { ...observation, clients: summarize(activity, observation.operation) } };
}
