import type { CredentialKind } from '../../../api/v1alpha1/clients.ts';
import { printable } from '../../rotation/clients/printable.ts';
import type { Request } from './ledger.ts';

/** What Ichor needs of one `audit.k8s.io/v1` Event. */
export interface AuditEvent extends Request {
  /** When the line was written. For a watch, that can be long after the request was authenticated. */
  readonly loggedAt: number;
  /** The ID of the token that this request created, unless a kubelet or controller will renew it. */
  readonly issuedId: string | undefined;
}

const PREFIX = 'authentication.kubernetes.io/';
const CREDENTIAL_ID = `${PREFIX}credential-id`;
const ISSUED_ID = `${PREFIX}issued-credential-id`;
const POD_NAME = `${PREFIX}pod-name`;
const POD_UID = `${PREFIX}pod-uid`;
const STALE_TOKEN = 'authentication.k8s.io/stale-token';

/** The age from which an API server finds a mounted token stale. */
const STALE_AFTER_MS = 3_607_000;

const COMPONENT_USER =
  /^(system:(node:.+|apiserver|kube-controller-manager|kube-scheduler|kube-proxy|anonymous)|talos:admin|apiserver-kubelet-client)$/;
const COMPONENT_AGENT = /^(kubelet|kube-controller-manager|kube-scheduler|kube-proxy|kube-probe|Talos)[./]/;
const HEALTH_CHECK = /^\/(healthz|livez|readyz)\b/;

/** Parses one line of the audit log; `undefined` if it is not an event. */
export function parseAuditEvent(line: string, node?: string): AuditEvent | undefined {
  const event = fieldsOf(parseJson(line));
  const time = Date.parse(textOf(event.requestReceivedTimestamp));
  if (event.kind !== 'Event' || Number.isNaN(time)) return undefined;
  // With impersonation, `user` is still the owner of the credential.
  const { username, extra } = fieldsOf(event.user);
  const { [CREDENTIAL_ID]: ids, [POD_NAME]: pod, [POD_UID]: podUid } = fieldsOf(extra);
  const user = printable(textOf(username));
  const agent = printable(textOf(event.userAgent));
  const credentialId = printable(lastOf(ids), 80);
  const credential = kindOf(user, credentialId, pod !== undefined);
  const isComponent =
    COMPONENT_USER.test(user) ||
    // Count Talos as a cluster component too. It connects with short-lived admin certificates that it issues itself.
    (user === 'admin' && agent.startsWith('Talos/')) ||
    (user.startsWith('system:serviceaccount:kube-system:') &&
      (credential === 'pod-token' || agent.startsWith('kube-controller-manager/'))) ||
    ((credential === 'bootstrap-token' || credential === 'rejected') && COMPONENT_AGENT.test(agent)) ||
    (credential === 'rejected' && HEALTH_CHECK.test(textOf(event.requestURI)));
  const issuedId = isComponent ? '' : textOf(fieldsOf(event.annotations)[ISSUED_ID]);
  const hasEnded = event.stage === 'ResponseComplete' || event.stage === 'Panic';
  const loggedAt = Date.parse(textOf(event.stageTimestamp)) || time;
  return {
    api: 'kubernetes',
    user: user || '(rejected)',
    credential,
    credentialId,
    agent,
    pod: lastOf(pod).slice(0, 253) || undefined,
    podUid: lastOf(podUid).slice(0, 64) || undefined,
    tokenIssuedBy: issuedBy(textOf(fieldsOf(event.annotations)[STALE_TOKEN]), time),
    isWatch: event.verb === 'watch',
    resource: printable(
      textOf(fieldsOf(event.objectRef).resource) || textOf(event.requestURI).replace(/\?.*/s, ''),
      80,
    ),
    node,
    // Use the last source IP. The earlier ones come from headers that the client chooses.
    address: printable(lastOf(event.sourceIPs), 45),
    isOwn: isComponent || agent === 'ichor',
    time,
    // A failed authentication is logged once, as ResponseStarted.
    isCounted: hasEnded || credential === 'rejected',
    loggedAt,
    endedAt: hasEnded ? loggedAt : undefined,
    issuedId: issuedId === '' ? undefined : printable(issuedId, 80),
  };
}

/** The annotation says for how many whole seconds the token has been stale, a moment after the request arrived. */
function issuedBy(annotation: string, time: number): number | undefined {
  const seconds = /seconds after warning threshold: (\d{1,10})$/.exec(annotation)?.[1];
  return seconds === undefined ? undefined : time - STALE_AFTER_MS - (Number(seconds) - 1) * 1_000;
}

function kindOf(user: string, credentialId: string, isBoundToPod: boolean): CredentialKind {
  if (user === '') return 'rejected';
  if (credentialId.startsWith('X509SHA256=')) return 'certificate';
  if (user.startsWith('system:serviceaccount:')) return isBoundToPod ? 'pod-token' : 'token';
  if (user.startsWith('system:bootstrap:')) return 'bootstrap-token';
  return credentialId === '' ? 'unknown' : 'external';
}

function parseJson(line: string): unknown {
  // Exceptions are slow, and a log in another format would throw one for every line.
  if (!line.trimEnd().endsWith('}')) return undefined;
  try {
    return JSON.parse(line.trimStart());
  } catch {
    return undefined;
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

function lastOf(value: unknown): string {
  return Array.isArray(value) ? textOf(value.at(-1)) : '';
}
