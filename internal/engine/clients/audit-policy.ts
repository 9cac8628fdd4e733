import { readExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';
import { type CallOptions, isTalosError, type TalosMachine } from '../../../pkg/talos/index.ts';
import { listAt, parseYaml, stringAt } from '../../../pkg/yaml/index.ts';
import type { MachineRef, Session } from '../session.ts';

const TALOS_POLICY = '/system/config/kubernetes/kube-apiserver/auditpolicy.yaml';

/** What an API server's audit policy may do. */
export interface AuditPolicy {
  /** Ichor has read it. Otherwise the other fields assume the worst. */
  readonly isRead: boolean;
  /** It leaves some requests out. */
  readonly isFiltered: boolean;
  /** It leaves out some requests of service accounts for resources, or their open watches. */
  readonly hidesWorkloads: boolean;
  /** The verbs for which it logs the content of a Secret, if an administrator calls. */
  readonly logsSecretsOn: readonly string[];
}

const WRITES = ['create', 'update', 'patch'];
const VERBS = [...WRITES, 'get', 'list'];

/** A policy that Ichor cannot read may do anything. */
const UNREAD: AuditPolicy = { isRead: false, isFiltered: true, hidesWorkloads: true, logsSecretsOn: VERBS };

/** Reads the policy that a control plane's API server uses. One that `audit-policy-file` names counts as unread. */
export async function readAuditPolicy(
  node: Pick<TalosMachine, 'readFile' | 'configuration'>,
  options?: CallOptions,
): Promise<AuditPolicy> {
  const config = (await node.configuration('active', options)).config.expose();
  const own = /audit.policy.file/.test(config) && readExtraArgs(config).apiServer.get('audit-policy-file')?.at(-1);
  if (own && own !== TALOS_POLICY) return UNREAD;
  try {
    return parseAuditPolicy(String(await node.readFile(TALOS_POLICY, { ...options, maxBytes: 1024 * 1024 })));
  } catch (error) {
    // Without the file, the API server cannot have started.
    if (isTalosError(error, 'not-found')) return { ...UNREAD, logsSecretsOn: [] };
    if (isTalosError(error, 'too-large')) return UNREAD;
    throw error;
  }
}

/** A control plane, and whether Ichor has read its audit policy. */
export type LoggingPlane = Pick<MachineRef, 'name'> & Pick<AuditPolicy, 'isRead'>;

/** The reachable control planes whose audit log may get the content of a Secret through these verbs. */
export async function planesLoggingSecrets(
  session: Pick<Session, 'talos'>,
  planes: readonly MachineRef[],
  verbs: readonly string[] = VERBS,
): Promise<LoggingPlane[]> {
  const found = planes.map(async (plane) => {
    const policy = await session.talos(plane, (node) => readAuditPolicy(node)).catch(() => undefined);
    return policy?.logsSecretsOn.some((verb) => verbs.includes(verb))
      ? [{ name: plane.name, isRead: policy.isRead }]
      : [];
  });
  return (await Promise.all(found)).flat();
}

/** How many requests of some kind a rule, or one entry of its lists, matches. */
const [NONE, SOME, ALL] = [0, 1, 2];
const SELECTORS = ['users', 'userGroups', 'verbs', 'resources', 'namespaces', 'nonResourceURLs'] as const;

/** A kind of request, by how an entry of each selector matches it. The default is `SOME`. */
type Requests = Partial<Record<(typeof SELECTORS)[number], (entry: unknown) => number>>;

function byName(all: readonly string[], some: RegExp): (entry: unknown) => number {
  return (entry) => (all.includes(String(entry)) ? ALL : some.test(String(entry)) ? SOME : NONE);
}

const OF_WORKLOADS: Requests = {
  users: byName([], /^system:serviceaccount:/),
  userGroups: byName(['system:authenticated', 'system:serviceaccounts'], /^system:serviceaccounts:/),
  nonResourceURLs: () => NONE,
};

const FOR_SECRETS: Requests = {
  users: byName([], /^(?!system:)/),
  userGroups: byName(['system:authenticated'], /^(?!system:)|^system:masters$/),
  nonResourceURLs: () => NONE,
  resources(entry) {
    const names = listAt(entry, 'resources').map(String);
    const isNamed = names.length === 0 || names.some((name) => ['secrets', 'secrets/*', '*'].includes(name));
    if (!isNamed || !['', '*'].includes(stringAt(entry, 'group') ?? '')) return NONE;
    return listAt(entry, 'resourceNames').length > 0 ? SOME : ALL;
  },
};

/** Works out what the text of an audit policy may do. */
export function parseAuditPolicy(text: string): AuditPolicy {
  let policy: unknown;
  try {
    policy = parseYaml(text);
  } catch {
    return UNREAD;
  }
  const levelOf = (rule: unknown): string => stringAt(rule, 'level') ?? 'None';
  const omits = (rule: unknown, ...stages: string[]): boolean =>
    stages.every((stage) => [policy, rule].some((each) => listAt(each, 'omitStages').includes(stage)));
  const drops = (rule: unknown): boolean => levelOf(rule) === 'None' || omits(rule, 'ResponseComplete');
  return {
    isRead: true,
    isFiltered: decidingRules(policy, {}).some(drops),
    hidesWorkloads: decidingRules(policy, OF_WORKLOADS).some(
      (rule) => drops(rule) || omits(rule, 'RequestReceived', 'ResponseStarted'),
    ),
    logsSecretsOn: VERBS.filter((verb) =>
      decidingRules(policy, { ...FOR_SECRETS, verbs: (entry) => (entry === verb ? ALL : NONE) })
        .map(levelOf)
        .some((level) => level === 'RequestResponse' || (level === 'Request' && WRITES.includes(verb))),
    ),
  };
}

/** The rules that may be the first to match one of these requests. A request that matches none is not logged. */
function decidingRules(policy: unknown, requests: Requests): unknown[] {
  const rules = [...listAt(policy, 'rules'), { level: 'None' }];
  const matches = rules.map((rule) =>
    Math.min(
      ...SELECTORS.map((selector) => {
        const entries = listAt(rule, selector);
        return entries.length === 0 ? ALL : Math.max(...entries.map(requests[selector] ?? (() => SOME)));
      }),
    ),
  );
  return rules.slice(0, matches.indexOf(ALL) + 1).filter((_rule, index) => matches[index] !== NONE);
}
