import { type Timestamp, timestampMs } from '@bufbuild/protobuf/wkt';

export const DAY_MS = 86_400_000;

// Times are in the browser's zone, and name it, because the CLI gives its own in UTC.
const DAY = { year: 'numeric', month: 'short', day: 'numeric' } as const;
const CLOCK = { hour: 'numeric', minute: '2-digit', timeZoneName: 'short' } as const;
const DATE_TIME = new Intl.DateTimeFormat(undefined, { ...DAY, ...CLOCK });
const DATE = new Intl.DateTimeFormat(undefined, DAY);
const TIME = new Intl.DateTimeFormat(undefined, { ...CLOCK, hour: '2-digit', second: '2-digit', hourCycle: 'h23' });

export function dateTime(time: Timestamp | undefined): string {
  return time === undefined ? '' : DATE_TIME.format(timestampMs(time));
}

export function date(time: Timestamp | undefined): string {
  return time === undefined ? '' : DATE.format(timestampMs(time));
}

export function timeOfDay(time: Timestamp | undefined): string {
  return time === undefined ? '' : TIME.format(timestampMs(time));
}

/** A date in UTC that stands alone, and so is no part of a name or a command's argument. */
const UTC_DATE = /(?<![^\s(])\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z(?=[.,;:)]*(?:\s|$))/g;

/** A time of day in UTC at which a wait ends. A policy's window, which has a zone of its own, does not match. */
const UTC_TIME = /(?<=\b(?:after|until) )(\d\d:\d\d(?::\d\d)?) UTC\b/g;

/** A text from the server with its times in the browser's zone, and its stages as the pages name them. */
export function localized(text: string): string {
  const shown = (format: Intl.DateTimeFormat, time: string): string | undefined =>
    Number.isNaN(Date.parse(time)) ? undefined : format.format(Date.parse(time));
  const today = new Date().toISOString().slice(0, 10);
  return text
    .replaceAll(UTC_DATE, (time) => shown(DATE_TIME, time) ?? time)
    .replaceAll(UTC_TIME, (whole, time: string) => shown(TIME, `${today}T${time}Z`) ?? whole)
    .replaceAll(/\bAwaitingCredentials\b/g, words);
}

export function count(amount: number, noun: string): string {
  return `${amount.toLocaleString('en')} ${noun}${amount === 1 ? '' : 's'}`;
}

/** A span of time in its most readable unit. */
export function span(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 90) return `${seconds} s`;
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`;
  if (ms < 2 * DAY_MS) return count(Math.round(seconds / 3_600), 'hour');
  if (ms < 730 * DAY_MS) return count(Math.floor(ms / DAY_MS), 'day');
  return count(Math.round(ms / (36.5 * DAY_MS)) / 10, 'year');
}

/** Splits a code into words: `AwaitingCredentials` becomes `Awaiting credentials`. */
export function words(code: string): string {
  return code.replaceAll(
    /(?<=.)[A-Z][a-z]|(?<=[a-z])[A-Z]/g,
    (start) => ` ${start.length === 2 ? start.toLowerCase() : start}`,
  );
}

export function roleTitle(role: string): string {
  return role === 'controlplane' ? 'Control plane' : role === 'worker' ? 'Worker' : '';
}

/** Titles for the reason codes that read badly when split into words. The codes are stable and cannot be renamed. */
const REASON_TITLES: Readonly<Record<string, string>> = {
  ForeignOperation: 'Waiting for another operation',
  MachineUnknown: 'Node unreachable',
  KubernetesUnknown: 'Kubernetes API unreachable',
  ApiServerNotReady: 'API server not ready',
  EtcdNotWhole: 'etcd is unhealthy',
  ProvingMachine: 'Verifying node',
  ProvingRefusal: 'Testing the old credentials',
  RebootingEtcd: 'Rebooting control plane',
  StageProved: 'Stage verified',
  Abandoning: 'Aborting',
  CallFailed: 'Request failed',
  ClusterTransitioning: 'Even number of control planes',
  EtcdPkiNotLoaded: 'etcd certificates not loaded',
  ForeignConfiguration: 'Config changed elsewhere',
  MachineInMaintenance: 'Node in maintenance mode',
  MachineListIncomplete: 'List of nodes incomplete',
  MachineUntrusted: 'Node not trusted',
  MeshDown: 'KubeSpan is down',
  NotQuiescent: 'Waiting for the last request',
  ProjectingRootCABundle: 'Waiting for pods to get both CAs',
  PublishingRootCABundle: 'Publishing both CAs',
  ReadmittingStorage: 'Moving storage back',
  RecordWritten: 'New secrets stored',
  RemovingRootCABundle: 'Restoring the published CA',
  Reverting: 'Rolling back',
  RollingControlPlanes: 'Rebooting control planes',
  SettlingAggregator: 'Waiting for extension API servers',
  SourceRefused: 'Your bundle was refused',
  StateUnhealthy: 'STATE partition not writable',
  VirtualIpLost: 'Virtual IP lost',
  InvalidSpec: 'Invalid options',
  KeyOverlapUnsupported: 'Talos is too old',
  KmsPluginMissing: 'KMS plugin missing',
  ReadOnlyDeploy: 'Adding the new keys',
  WaitingApproval: 'Waiting for approval',
  WritePromote: 'Switching to the new keys',
  Migrating: 'Rewriting stored objects',
  MigrationFailed: 'Rewrite failed',
};

/** Restarts and reboots cause these faults in every healthy rotation. They are titled as faults only in a block. */
const WAITS_FOR: Readonly<Record<string, string>> = {
  ApiServerNotReady: 'the API server',
  ControlPlanePodNotReady: 'the control plane',
  EtcdNotWhole: 'etcd',
  EtcdPkiNotLoaded: 'etcd',
  KubernetesUnknown: 'the Kubernetes API',
  MachineListIncomplete: 'the list of nodes',
  MachineUnknown: 'a node',
  MachineUntrusted: 'a node',
  MeshDown: 'KubeSpan',
  NodeNotReady: 'a node',
  NotQuiescent: 'the last request',
  VirtualIpLost: 'the virtual IP',
};

export function reasonTitle(reason: string, isBlocked: boolean = false): string {
  if (!isBlocked && Object.hasOwn(WAITS_FOR, reason)) return `Waiting for ${WAITS_FOR[reason]}`;
  return REASON_TITLES[reason] ?? words(reason);
}
