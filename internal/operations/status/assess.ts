import { FINDING_KINDS, type Finding, isBeingAborted, type Target } from '../../../api/v1alpha1/index.ts';
import type { ExposedSecret } from '../../engine/leaks/exposure.ts';
import { someNames } from '../../rotation/names.ts';
import { matchesNeither } from '../../rotation/source/plan.ts';
import { outdatedText } from '../recovery/outdated-store.ts';
import { type Compared, type Stored, targetsOf } from './facts.ts';
import { operationStanding } from './progress.ts';

const NO_PLANE: Finding = { kind: 'Unreadable', reason: 'NoControlPlane', message: 'no control plane answers' };
const UNLISTED: Finding = { kind: 'Unreadable', reason: 'NodesUnlisted', message: 'the list of nodes is incomplete' };

const LEFT_OUT = ', and was left out of the last rotation';

/** The findings for a cluster. Every status, check, condition and summary shows this. */
export function assess(stored: Stored, nodes: Compared): Finding[] {
  return [...storeFindings(stored), ...nodeFindings(nodes)].sort(
    (a, b) => FINDING_KINDS.indexOf(a.kind) - FINDING_KINDS.indexOf(b.kind),
  );
}

/** One finding for each group of nodes that hold the same leaked secrets. */
export function exposureFindings(exposed: readonly ExposedSecret[]): Finding[] {
  return [...Map.groupBy(exposed, ({ nodes }) => someNames(nodes))].map(([names, group]) => ({
    kind: 'Exposed',
    message: `the leaked ${targetsOf(group).join(', ')} on ${names}`,
    targets: targetsOf(group),
    nodes: [...new Set(group.flatMap(({ nodes }) => nodes))],
  }));
}

function presumedFindings(targets: readonly Target[]): Finding[] {
  const message = `the leaked ${targets.join(', ')} in the bundle, and so probably on the nodes that could not be read`;
  return targets.length > 0 ? [{ kind: 'Exposed', message, targets: [...targets] }] : [];
}

function storeFindings({ underWay, stranded, lost, partial }: Stored): Finding[] {
  if (underWay !== undefined) {
    const { state, message } = operationStanding(underWay);
    const operation = underWay.metadata.name;
    const what = `${isBeingAborted(underWay) ? 'the abort of ' : ''}operation ${operation}`;
    return state === 'Blocked' || state === 'Refused'
      ? [{ kind: 'Blocked', message: `${what} is ${state.toLowerCase()}: ${message}`, operation }]
      : [];
  }
  const unfinished = (message: string, targets: readonly Target[]): Finding[] => [
    { kind: 'Unfinished', message, targets: [...targets] },
  ];
  return [
    ...stranded.flatMap(({ name, targets }) =>
      unfinished(`${name} holds an unfinished rotation that has no operation`, targets),
    ),
    ...(lost ? unfinished(`a lost rotation of ${lost.targets.join(', ')} is unfinished`, lost.targets) : []),
    ...(partial
      ? unfinished(`the cluster ${matchesNeither(partial.source, partial.remaining)}`, partial.remaining)
      : []),
  ];
}

function nodeFindings(nodes: Compared): Finding[] {
  const { outdated, exposed, drift, rebootRequired, unconfirmed, notReady, unread, leftOut, incomplete } = nodes;
  const each = (kind: Finding['kind'], names: readonly string[], state: string): Finding[] =>
    names.map((name) => ({ kind, message: `${name} ${state}`, nodes: [name] }));
  return [
    ...(outdated.length > 0
      ? [{ kind: 'StoreOutdated' as const, message: outdatedText(outdated, nodes.unordered), targets: [...outdated] }]
      : []),
    ...exposureFindings(exposed),
    ...presumedFindings(nodes.presumed ?? []),
    ...drift.map(
      ({ line, machine }): Finding => ({ kind: 'Drift', message: line, ...(machine && { nodes: [machine] }) }),
    ),
    ...(nodes.revived ?? []).map((target): Finding => {
      const message = `the bundle and the control planes are back on a ${target} secret that a rotation replaced`;
      return { kind: 'Drift', message, targets: [target] };
    }),
    ...each('Unconfirmed', unconfirmed, 'is not confirmed after a leak'),
    ...each('RebootRequired', rebootRequired, 'needs a reboot'),
    ...(nodes.wrongLabels ?? []).map(({ node, message }): Finding => ({ kind: 'NotReady', message, nodes: [node] })),
    ...(nodes.etcd ?? []).map(
      ({ node, reason, message, detail }): Finding => ({
        kind: 'NotReady',
        ...(reason && { reason }),
        message,
        ...(detail !== undefined && { detail }),
        ...(node && { nodes: [node] }),
      }),
    ),
    ...notReady.flatMap(({ name, isApiServer }) =>
      each('NotReady', [name], isApiServer ? 'has an API server that is not ready' : 'is not Ready'),
    ),
    ...(nodes.hasNoPlane ? [NO_PLANE] : []),
    ...(nodes.silentApiServers ?? []).map(({ name, error }): Finding => {
      return { kind: 'Unreadable', message: `kube-apiserver on ${name} does not answer`, detail: error, nodes: [name] };
    }),
    ...unread.flatMap((name) =>
      each('Unreadable', [name], `could not be checked${leftOut?.nodes.includes(name) ? LEFT_OUT : ''}`),
    ),
    ...(incomplete === undefined ? [] : [UNLISTED]),
  ];
}
