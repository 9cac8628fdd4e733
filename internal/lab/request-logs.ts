import { randomUUID } from 'node:crypto';
import type { Certificate } from '../../pkg/pki/index.ts';
import type { SimMachine } from '../simulator/index.ts';
import type { ApiUser } from '../simulator/kube/index.ts';

export const AUDIT_DIRECTORY = '/var/log/audit/kube';
const AUDIT_FILE = 'kube-apiserver.log';

/**
 * The size at which the audit log is rotated. A real API server keeps ten files of 100 MB, but a lab keeps its logs in
 * memory.
 */
const AUDIT_FILE_BYTES = 1024 * 1024;
const AUDIT_BACKUPS = 3;

/** The size of apid's log buffer, which is the same as in Talos. */
const APID_BYTES = 1024 * 1024;

interface LogFile {
  lines: string[];
  bytes: number;
  modifiedAt: number;
}

const auditFiles = new WeakMap<SimMachine, Map<string, LogFile>>();
const apidLogs = new WeakMap<object, LogFile>();

/** One request to an API server. */
export interface AuditedRequest {
  /** Absent if authentication failed. */
  readonly user: ApiUser | undefined;
  readonly certificate?: Certificate | undefined;
  readonly uri: string;
  readonly agent: string | undefined;
  readonly address: string | undefined;
}

/** Appends to a control plane's audit log, which survives reboots, and rotates it when it is full. */
export function auditRequest(machine: SimMachine, request: AuditedRequest, now: number): void {
  const { user, certificate } = request;
  const time = new Date(now).toISOString().replace('Z', '000Z');
  const extra = certificate && {
    'authentication.kubernetes.io/credential-id': [`X509SHA256=${certificate.fingerprint}`],
  };
  const event = {
    ...{ kind: 'Event', apiVersion: 'audit.k8s.io/v1', level: 'Metadata', auditID: randomUUID() },
    stage: user === undefined ? 'ResponseStarted' : 'ResponseComplete',
    requestURI: request.uri,
    user: user === undefined ? {} : { username: user.name, groups: user.groups, extra },
    sourceIPs: [request.address],
    userAgent: request.agent,
    ...{ requestReceivedTimestamp: time, stageTimestamp: time },
  };
  const files = auditFiles.get(machine) ?? new Map<string, LogFile>();
  const file = files.get(AUDIT_FILE) ?? emptyFile();
  auditFiles.set(machine, files.set(AUDIT_FILE, file));
  append(file, `${JSON.stringify(event)}\n`, now);
  if (file.bytes < AUDIT_FILE_BYTES) return;
  files.set(`kube-apiserver-${time.slice(0, 23).replaceAll(':', '-')}.log`, file).set(AUDIT_FILE, emptyFile());
  const rotated = [...files.keys()].filter((name) => name !== AUDIT_FILE);
  for (const name of rotated.slice(0, -AUDIT_BACKUPS)) files.delete(name);
}

/** Returns a control plane's audit log files. Each call first logs a Lease renewal by the API server, if it runs. */
export function auditFilesOf(machine: SimMachine, now: number): ReadonlyMap<string, Readonly<LogFile>> {
  const user = { name: 'system:apiserver', groups: ['system:masters'] };
  const uri = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/apiserver';
  if (machine.plane?.apiServer.isRunning)
    auditRequest(machine, { user, uri, agent: 'kube-apiserver', address: '::1' }, now);
  return auditFiles.get(machine) ?? new Map();
}

/** One finished call to apid. */
export interface LoggedCall {
  readonly path: string;
  readonly code: string;
  /** The organizations in the client certificate. */
  readonly organizations: readonly string[];
  readonly metadata: Readonly<Record<string, string | readonly string[] | undefined>>;
}

let sequence = 0;

/** Logs a call in apid's ring buffer, which is lost when the node reboots. */
export function logApidCall(boot: object, { path, code, organizations, metadata }: LoggedCall, now: number): void {
  const log = apidLogs.getOrInsertComputed(boot, emptyFile);
  // Talos timestamps have microseconds, which make each line unique. A counter supplies those digits here.
  sequence = (sequence + 1) % 1_000;
  const [day = '', clock] = new Date(now).toISOString().slice(0, -1).split('T');
  const time = `${day.replaceAll('-', '/')} ${clock}${String(sequence).padStart(3, '0')}`;
  const roles = `[${organizations.join(' ')}]`;
  const pairs = Object.entries(metadata).flatMap(([key, value]) => (value === undefined ? [] : [`${key}=${value}`]));
  const notes = `{parsed peer's certificate orgs ${roles} as ${roles} (unknownRoles = [])}`;
  const outcome = code === 'OK' ? 'Success' : `rpc error: code = ${code}`;
  append(
    log,
    `${time} log.go:118: ${code} [${path}] 1ms stream ${outcome} ${notes} (${pairs.sort().join(';')})\n`,
    now,
  );
  while (log.bytes > APID_BYTES) log.bytes -= log.lines.shift()?.length ?? 0;
}

/** The calls that apid has logged in this boot, oldest first. */
export function apidCallsOf(boot: object): readonly string[] {
  return apidLogs.get(boot)?.lines ?? [];
}

function emptyFile(): LogFile {
  return { lines: [], bytes: 0, modifiedAt: 0 };
}

function append(file: LogFile, line: string, now: number): void {
  file.lines.push(line);
  file.bytes += line.length;
  file.modifiedAt = now;
}
