import type { CaRotationStatus, OperationSpec, Remedies } from '../../../api/v1alpha1/index.ts';
import { type Context, waitedSince } from '../context.ts';
import { type Decision, SETTLE_RECHECK_MS, updateStatus } from '../decision.ts';
import { waitAtMost } from '../hold.ts';
import { someNames } from '../names.ts';
import { fix, resumeWith } from '../remedies/remedy.ts';
import { wallTime } from '../wall-time.ts';
import { stepClause, stepOf } from '../workloads/steps.ts';
import type { StorageReading } from './model.ts';

/** After this time the wait is reported as a block. The operation still continues when the storage recovers. */
const RECOVERY_LIMIT_MS = 1_800_000;

/** How long a system that does not date its reports gets to notice the last reboot. */
const NOTICE_MS = 30_000;

/** How long a reporter that may be cut off gets to show otherwise. Rook reports once a minute. */
const PROOF_MS = 180_000;

/** The most faults that the status keeps. Any others count as new. */
const MAX_FAULTS = 2_000;

type NextReboot = NonNullable<CaRotationStatus['nextReboot']>;
type Faults = NonNullable<CaRotationStatus['storageFaults']>;

/** Delays a reboot until Ceph and Longhorn are as healthy as they were before every earlier one. */
export function storageRecovered(context: Context, next: NextReboot): Decision | undefined {
  const { observation, status, settings } = context;
  const { storage, earlierFaults } = observation.reboot ?? {};
  const { ignoreStorage = [] } = observation.operation.spec;
  if (storage === undefined || ignoreStorage.includes('all')) return undefined;
  const wait = (cause: string, names: readonly string[], limitMs = RECOVERY_LIMIT_MS): Decision => {
    const awaits = `${next.machine}: waiting for storage before its reboot`;
    const message = `${awaits}: ${cause}`;
    const subject = { node: next.machine };
    const blocker = {
      reason: 'AwaitingStorage',
      message,
      awaits,
      subject,
      remedies: remedies(context, names),
    } as const;
    return waitAtMost(context, blocker, { limitMs, recheckAfterMs: SETTLE_RECHECK_MS });
  };
  if (!storage.known) return wait(storage.message, ['all'], status.storageFaults ? undefined : settings.graceMs);
  const systems = storage.value;
  if (systems.length === 0) return undefined;

  const faults = systems.flatMap((system) => system.faults);
  const followsReboot = status.etcdRestartedAt !== undefined || earlierFaults !== undefined;
  const before = status.storageFaults ?? earlierFaults ?? (followsReboot ? [] : faults);
  const tolerated = [...before, ...faults.filter(({ isMuted }) => isMuted)];
  const counts = new Map(tolerated.map(({ name, count }) => [name, count]));
  const recording = `${next.machine}: recording the health of ${someNames(systems.map(({ name }) => name))}`;
  if (next.reports === undefined) {
    const nextReboot = { ...next, reports: systems.map(reportOf) };
    return updateStatus('AwaitingStorage', recording, { nextReboot, storageFaults: atMost(tolerated, counts) });
  }

  const silent = systems.find((system) => system.cutOff !== undefined && next.reports?.includes(reportOf(system)));
  if (silent !== undefined) return wait(cutOffText(silent), ['all'], silent.checkedAt === undefined ? 0 : PROOF_MS);
  const starting = systems.find(({ reportingSince = 0 }) => wallTime(observation) - reportingSince < NOTICE_MS);
  if (starting !== undefined) return wait(`the operator of ${starting.name} is still starting`, ['all']);
  const worse = newFaults(faults, tolerated, observation.operation.spec);
  const [texts, names] = [worse.map(({ text }) => text), worse.map(({ name }) => name)];
  if (worse.length > 0) return wait(someNames(texts, 3), names);
  const late = followsReboot ? systems.find((system) => mayPredateReboot(context, next, system)) : undefined;
  if (late !== undefined) return wait(`the operator of ${late.name} has not reported since the last reboot`, ['all']);

  // A fault that has healed is no longer tolerated, or it would hide the same damage from this reboot.
  const left = atMost(faults, counts);
  const stored = new Map(before.map(({ name, count }) => [name, count]));
  const isSame = left.length === stored.size && left.every(({ name, count }) => count === stored.get(name));
  return isSame ? undefined : updateStatus('AwaitingStorage', recording, { storageFaults: left });
}

/** The faults that have appeared or grown, apart from those that nothing waits for. */
export function newFaults(
  faults: StorageReading['faults'],
  before: Readonly<Faults>,
  { ignoreStorage }: OperationSpec,
): StorageReading['faults'] {
  const counts = new Map(before.map(({ name, count }) => [name, count]));
  return faults.filter(
    ({ name, count, isIdle, isMuted }) =>
      !isIdle && !isMuted && count > (counts.get(name) ?? 0) && !ignoreStorage?.includes(name),
  );
}

/** Says why a system's report is not trusted, and what restores it. */
export function cutOffText({ name, reporter, cutOff: owner = '' }: StorageReading): string {
  return `the health of ${name} is unknown, because ${owner} started before the new Kubernetes CA and may have lost the API; ${stepClause(stepOf({ owner, procedure: reporter }))}`;
}

function atMost(faults: Readonly<Faults>, counts: ReadonlyMap<string, number>): Faults {
  const capped = new Map(faults.map(({ name, count }) => [name, Math.min(count, counts.get(name) ?? 0)]));
  return [...capped].flatMap(([name, count]) => (count > 0 ? { name, count } : [])).slice(0, MAX_FAULTS);
}

function reportOf({ name, checkedAt = '' }: StorageReading): string {
  return `${name} ${checkedAt}`.trim();
}

/** Rook asks Ceph once a minute, and a reboot can be quicker. Waiting for its next report compares no clocks. */
function mayPredateReboot(context: Context, { reports, since }: NextReboot, system: StorageReading): boolean {
  if (system.checkedAt === undefined) return waitedSince(context, since) < NOTICE_MS;
  return reports?.includes(reportOf(system)) === true;
}

function remedies(context: Context, names: readonly string[]): Remedies {
  const value = [...(context.observation.operation.spec.ignoreStorage ?? []), ...names.slice(0, 20)];
  return [
    fix('Let the storage recover, or repair it. Check that its operator runs and can reach the Kubernetes API.'),
    resumeWith(context, 'Reboot anyway. A volume whose last good copy is on that node stops, and may lose data.', {
      flags: ['--ignore-storage', value.join()],
      field: 'spec.ignoreStorage',
      value,
    }),
  ];
}
