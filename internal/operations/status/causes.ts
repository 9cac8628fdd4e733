import { FINDING_KINDS, type Finding } from '../../../api/v1alpha1/index.ts';
import type { MachineObservation, UnknownWhy } from '../../rotation/observation.ts';
import { CONNECTION_ERROR } from './briefly.ts';
import type { Compared } from './facts.ts';

/** The errors behind the findings. */
export interface Errors {
  readonly machines: readonly Pick<MachineObservation, 'name' | 'talos'>[];
  /** Why the keys of a node that answered could not be read. */
  readonly unread: ReadonlyMap<string, string>;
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
      const causedBy = causeOf(finding, findings, nodes);
      return { ...finding, ...inPlainWords(finding, nodes, errors), ...(causedBy && { causedBy }) };
    });
}

function inPlainWords({ kind, message, nodes }: Finding, { incomplete }: Compared, errors: Errors): Partial<Finding> {
  const error = kind === 'Blocked' ? CONNECTION_ERROR.exec(message) : null;
  if (error) return { message: message.slice(0, error.index), detail: error[0].slice(2) };
  if (kind !== 'Unreadable') return {};
  const [name] = nodes ?? [];
  const talos = errors.machines.find((each) => each.name === name)?.talos;
  if (talos?.known === false) {
    const why = talos.blamesClock ? 'a certificate has expired, or a clock is wrong' : WHY[talos.why];
    return { message: `${message}: ${why}`, detail: talos.message };
  }
  const detail = name === undefined ? incomplete : errors.unread.get(name);
  return detail === undefined ? {} : { detail };
}

function causeOf(finding: Finding, all: readonly Finding[], nodes: Compared): Finding['kind'] | undefined {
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
  const isNamed = ({ kind, message }: Finding): boolean =>
    kind === 'Blocked' && name !== undefined && message.split(/[\s:;,()']+/).includes(name);
  return all.some(isNamed) ? 'Blocked' : undefined;
}
