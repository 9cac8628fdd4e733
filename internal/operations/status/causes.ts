import {
  FINDING_KINDS,
  type Finding,
  type Subject,
  subjectOf,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import type { MachineObservation, UnknownWhy } from '../../rotation/observation.ts';
import { hasTimedOut } from '../../rotation/timeouts.ts';
import type { Compared } from './facts.ts';

/** The errors behind the findings. */
export interface Errors {
  readonly machines: readonly Pick<MachineObservation, 'name' | 'talos'>[];
  /** Why the keys of a node that answered could not be read. */
  readonly unread: ReadonlyMap<string, string>;
  readonly operations: readonly TalosOperation[];
}

const WHY: Readonly<Record<UnknownWhy, string>> = {
  unreachable: 'its Talos API does not answer',
  untrusted: "it does not use the bundle's Talos CA",
  maintenance: 'it is in maintenance mode',
  failed: 'its Talos API returned an error',
};

/**
 * Sorts the findings by severity, moves raw errors to `detail`, and sets `causedBy` on each finding that is a
 * consequence of another.
 */
export function withCauses(findings: readonly Finding[], nodes: Compared, errors: Errors): Finding[] {
  const rank = ({ kind }: Finding): number => FINDING_KINDS.indexOf(kind);
  return findings
    .toSorted((a, b) => rank(a) - rank(b))
    .map((finding) => {
      const causedBy = causeOf(finding, findings, nodes, errors);
      return { ...finding, ...inPlainWords(finding, nodes, errors), ...(causedBy && { causedBy }) };
    });
}

/** What the operation of a `Blocked` finding waits for. */
function blockOf({ kind, operation }: Finding, { operations, machines }: Errors): Subject {
  const status = operations.find(({ metadata }) => metadata.name === operation)?.status;
  const names = machines.map(({ name }) => name);
  return kind === 'Blocked' && status ? subjectOf(status, names) : {};
}

function inPlainWords(finding: Finding, { incomplete }: Compared, errors: Errors): Partial<Finding> {
  const { kind, message, nodes } = finding;
  const { error } = blockOf(finding, errors);
  if (error) return { message: beforeError(message, error), detail: error };
  if (kind !== 'Unreadable') return {};
  const [name] = nodes ?? [];
  const talos = errors.machines.find((each) => each.name === name)?.talos;
  if (talos?.known === false) {
    const cause = hasTimedOut(talos) ? 'the call to its Talos API timed out' : WHY[talos.why];
    const why = talos.blamesClock ? 'a certificate has expired, or a clock is wrong' : cause;
    return { message: `${message}: ${why}`, detail: talos.message };
  }
  const detail = name === undefined ? incomplete : errors.unread.get(name);
  return detail === undefined ? {} : { detail };
}

function causeOf(
  finding: Finding,
  all: readonly Finding[],
  nodes: Compared,
  errors: Errors,
): Finding['kind'] | undefined {
  const { outdated, untrusted, exposed, drift, unread } = nodes;
  const [name] = finding.nodes ?? [];
  if (finding.kind === 'Drift') {
    if (outdated.length > 0) return 'StoreOutdated';
    const { machine = '', target } = drift.find(({ line }) => line === finding.message) ?? {};
    if (target === undefined) return unread.includes(machine) ? 'Unreadable' : undefined;
    const isLeak = exposed.some((each) => !each.isCurrent && each.target === target && each.nodes.includes(machine));
    return isLeak ? 'Exposed' : undefined;
  }
  if (finding.kind !== 'Unreadable') return undefined;
  if (outdated.includes('talos') && (name === undefined || untrusted.includes(name))) return 'StoreOutdated';
  if (finding.reason === 'NodesUnlisted') return whyUnlisted(nodes);
  return name !== undefined && all.some((each) => blockOf(each, errors).node === name) ? 'Blocked' : undefined;
}

/** The cause of an incomplete list of nodes. */
function whyUnlisted({ etcd = [], hasNoPlane }: Compared): Finding['kind'] | undefined {
  if (etcd.some(({ kind }) => kind === 'quorum')) return 'NotReady';
  return hasNoPlane ? 'Unreadable' : undefined;
}

/** A message up to the error that it quotes. */
function beforeError(message: string, error: string): string {
  const at = message.indexOf(error);
  return at > 0 ? message.slice(0, at).replace(/[:; ]+$/, '') : message;
}
