import {
  type Assessment,
  adviceFor,
  FINDING_KINDS,
  type Finding,
  KEY_TARGETS,
  type KeptOptions,
  type NextStep,
  resumeArgs,
  rotationStep,
  TARGETS,
  type TalosOperation,
  type Target,
} from '../../../api/v1alpha1/index.ts';
import type { ExposedSecret } from '../../engine/leaks/exposure.ts';
import { someNames } from '../../rotation/names.ts';
import { fix, run } from '../../rotation/remedies/remedy.ts';
import type { Drift } from '../../rotation/repair/model.ts';
import { matchesNeither } from '../../rotation/source/plan.ts';
import { type LostRotation, replacingStep } from '../../store/lost-rotation.ts';
import type { PartialRotation } from '../../store/source-bundle.ts';
import type { LeftOut } from './left-out.ts';
import { importStep, outdatedText } from './outdated.ts';
import { standingOf } from './progress.ts';

/** What the store says about its cluster. */
export interface Stored {
  /** Absent for a TalosCluster. */
  readonly directory?: string | undefined;
  readonly underWay?: TalosOperation | undefined;
  /** The rotation records that no operation is using. */
  readonly stranded: readonly { readonly name: string; readonly targets: readonly Target[] }[];
  readonly lost?: LostRotation | undefined;
  readonly partial?: PartialRotation | undefined;
  /** The options of the last rotation, if it left something to rotate. */
  readonly kept?: KeptOptions | undefined;
}

/** How the nodes differ from the store. */
export interface Compared {
  /** The secrets for which the control planes have a value that the store has never had. */
  readonly outdated: readonly Target[];
  readonly exposed: readonly ExposedSecret[];
  readonly drift: readonly Drift[];
  readonly rebootRequired: readonly string[];
  readonly unconfirmed: readonly string[];
  readonly unread: readonly string[];
  /** The unread nodes that answer, but with a Talos CA that this store cannot use. */
  readonly untrusted: readonly string[];
  /** The nodes that Kubernetes reports as not Ready, and those whose API server says that it is not ready. */
  readonly notReady: readonly { readonly name: string; readonly isApiServer: boolean }[];
  readonly controlPlanes: readonly string[];
  readonly workers: readonly string[];
  /** Why the list of nodes may be incomplete. */
  readonly incomplete?: string | undefined;
  readonly leftOut?: LeftOut | undefined;
  /** Whether every control plane can accept an old and a new key at once. */
  readonly hasKeyOverlap: boolean;
}

/** The findings for a cluster and its next step. Every status, check, condition and summary shows this. */
export function assess(stored: Stored, nodes: Compared): Assessment {
  const findings = [...storeFindings(stored), ...nodeFindings(nodes)].sort(
    (a, b) => FINDING_KINDS.indexOf(a.kind) - FINDING_KINDS.indexOf(b.kind),
  );
  return findings.length === 0 ? { findings } : { findings, next: nextStep(stored, nodes) };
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

function storeFindings({ underWay, stranded, lost, partial }: Stored): Finding[] {
  if (underWay !== undefined) {
    const { state, message } = standingOf(underWay);
    const operation = underWay.metadata.name;
    return state === 'Blocked' || state === 'Refused'
      ? [{ kind: 'Blocked', message: `operation ${operation} is ${state.toLowerCase()}: ${message}`, operation }]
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
  const { outdated, exposed, drift, rebootRequired, unconfirmed, notReady, unread, incomplete } = nodes;
  const each = (kind: Finding['kind'], names: readonly string[], state: string): Finding[] =>
    names.map((name) => ({ kind, message: `${name} ${state}`, nodes: [name] }));
  return [
    ...(outdated.length > 0
      ? [{ kind: 'StoreOutdated' as const, message: outdatedText(outdated), targets: [...outdated] }]
      : []),
    ...exposureFindings(exposed),
    ...drift.map(({ line }): Finding => ({ kind: 'Drift', message: line })),
    ...each('Unconfirmed', unconfirmed, 'is not confirmed after a leak'),
    ...each('RebootRequired', rebootRequired, 'needs a reboot'),
    ...notReady.flatMap(({ name, isApiServer }) =>
      each('NotReady', [name], isApiServer ? 'has an API server that is not ready' : 'is not Ready'),
    ),
    ...each('Unreadable', unread, 'could not be checked'),
    ...(incomplete === undefined ? [] : [{ kind: 'Unreadable' as const, message: 'the list of nodes is incomplete' }]),
  ];
}

/** Each step is one that the steps after it would be refused without. */
function nextStep(stored: Stored, nodes: Compared): NextStep {
  const { directory, underWay, stranded, lost, partial, kept } = stored;
  const { outdated, exposed, drift, rebootRequired, unconfirmed, unread, leftOut, incomplete } = nodes;
  if (outdated.length > 0) return importStep(outdated, directory);
  if (underWay !== undefined) return { ...operationStep(underWay, directory), operation: underWay.metadata.name };
  if (stranded.length > 0) {
    const targets = TARGETS.filter((target) => stranded.some((record) => record.targets.includes(target)));
    const description = 'Resume the rotation from its record.';
    if (targets.length === 0) return fix('Restore the damaged record from a backup, and resume its rotation.');
    const compromised = exposed.some(({ target, isCurrent }) => isCurrent && targets.includes(target));
    return rotationStep(description, { targets, compromised });
  }
  if (lost !== undefined) return replacingStep(lost);

  const away = unread.filter((name) => !nodes.controlPlanes.includes(name));
  const skipped = away.filter((name) => leftOut?.nodes.includes(name));
  const repair = (description: string, ...flags: string[]): NextStep =>
    run(description, ['config', 'apply', ...flags, ...(away.length > 0 ? ['--exclude-node', away.join()] : [])]);
  const doubt = 'Whoever has the leaked secrets could be running such a node. Remove it unless you trust it.';
  const approval = (names: readonly string[]): NextStep =>
    repair(`${doubt} If you do, approve it.`, '--approve-node', names.join());
  // A control plane cannot be excluded.
  const strangers = unconfirmed.filter((name) => nodes.controlPlanes.includes(name));
  if (strangers.length > 0) return approval(strangers);
  const isRepairable = (node: string): boolean => !unconfirmed.includes(node) && !away.includes(node);
  const hasStale = exposed.some(({ isCurrent, nodes: names }) => !isCurrent && names.some(isRepairable));
  const leaked = targetsOf(exposed.filter(({ isCurrent }) => isCurrent));
  const revoked = targetsOf(exposed.filter((each) => each.isCurrent && each.revoked));
  // A repair would give these the bundle's revoked secret, so the response goes first and leaves them out.
  const isAhead = ({ target }: Drift): boolean => target !== undefined && revoked.includes(target);
  const ahead = drift.filter(isAhead).flatMap(({ machine }) => machine ?? []);
  const needsRepair = (each: Drift): boolean =>
    each.machine === undefined ? !isAhead(each) : isRepairable(each.machine) && !ahead.includes(each.machine);
  if (drift.some(needsRepair)) return repair('Bring the nodes back to the bundle.');

  const workersAhead = nodes.workers.filter((name) => ahead.includes(name));
  const excludeNodes = [...new Set([...(kept?.excludeNodes ?? []), ...skipped, ...unconfirmed, ...workersAhead])];
  if (leaked.length > 0)
    return rotation('Replace the leaked secrets.', leaked, { ...kept, excludeNodes, compromised: true }, nodes);
  if (partial !== undefined)
    return rotation(`Rotate the rest to ${partial.source}.`, partial.remaining, { ...kept, excludeNodes }, nodes);
  if (hasStale) return repair('Remove the leaked secrets from the nodes.');
  if (rebootRequired.length > 0) return repair('Reboot the control planes, so that etcd reloads its CAs.');
  if (unconfirmed.length > 0) return approval(unconfirmed);
  const foreign = away.filter((name) => nodes.untrusted.includes(name));
  if (foreign.length > 0) return resetStep(foreign, skipped, directory);
  if (leftOut !== undefined) return fix(`${leftOut.message}.`);
  if (nodes.notReady.length > 0) return readinessStep(nodes.notReady);
  const names = someNames(unread);
  return fix(
    incomplete === undefined
      ? `Make ${names} reachable. If a node is gone for good, delete its Node.`
      : `Fix the list of nodes: ${incomplete}.`,
  );
}

/** The controller cannot read every archived bundle, so the CLI may reach a node that it cannot. */
function resetStep(names: readonly string[], skipped: readonly string[], directory: string | undefined): NextStep {
  const why = skipped.length === 0 ? '' : `${someNames(skipped)} ${skipped.length === 1 ? 'was' : 'were'} left out. `;
  const reset = 'reset it at its console and apply a worker config generated from the current secrets.yaml';
  const unless = directory === undefined ? ', unless ichor config apply can read it' : '';
  return fix(
    `${why}Ichor does not have the Talos CA of ${someNames(names)}. To bring such a node back: ${reset}${unless}.`,
  );
}

function readinessStep(notReady: Compared['notReady']): NextStep {
  const server = notReady.find(({ isApiServer }) => isApiServer)?.name;
  return fix(
    server === undefined
      ? `Make ${someNames(notReady.map(({ name }) => name))} Ready. If a node is gone for good, delete its Node.`
      : `Read the log of kube-apiserver on ${server}. If it cannot decrypt objects, add their encryption key to its config, or restore etcd from a backup.`,
  );
}

function operationStep(operation: TalosOperation, directory: string | undefined): NextStep {
  const { metadata, spec, status } = operation;
  if (status.remedies?.[0] !== undefined) return status.remedies[0];
  if (['Blocked', 'Refused'].includes(standingOf(operation).state)) return fix(adviceFor(status.reason));
  if (spec.paused)
    return run('Resume the operation.', ['operation', 'resume', metadata.name], { field: 'spec.paused', value: false });
  return directory === undefined
    ? { action: 'wait', description: `Wait for the controller to finish operation ${metadata.name}.` }
    : run(`Finish operation ${metadata.name}, unless another process is running it.`, resumeArgs(spec));
}

/** Before Talos 1.14, the service-account key needs a rotation of its own, and the encryption key cannot be rotated. */
function rotation(
  description: string,
  wanted: readonly Target[],
  options: KeptOptions & { readonly compromised?: boolean },
  { hasKeyOverlap }: Compared,
): NextStep {
  const others = wanted.filter((target) => !KEY_TARGETS.some((key) => key === target));
  const signer = wanted.filter((target) => target === 'service-account');
  const targets = hasKeyOverlap ? wanted : ([others, signer].find((part) => part.length > 0) ?? []);
  const upgrade = 'control planes to Talos 1.14, which etcd-encryption needs.';
  if (targets.length === 0) return fix(`Upgrade the ${upgrade}`);
  const later = !hasKeyOverlap && wanted.includes('etcd-encryption') ? ` Afterwards, upgrade the ${upgrade}` : '';
  return rotationStep(description + later, { ...options, targets });
}

function targetsOf(exposed: readonly ExposedSecret[]): Target[] {
  return TARGETS.filter((target) => exposed.some((each) => each.target === target));
}
