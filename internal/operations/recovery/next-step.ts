import {
  adviceFor,
  KEY_TARGETS,
  type KeptOptions,
  type NextStep,
  resumeArgs,
  rotationStep,
  TARGETS,
  type TalosOperation,
  type Target,
} from '../../../api/v1alpha1/index.ts';
import { RESET_WORKER } from '../../rotation/membership/exclusions.ts';
import { someNames } from '../../rotation/names.ts';
import { fix, run } from '../../rotation/remedies/remedy.ts';
import { type LostRotation, replacingStep } from '../../store/lost-rotation.ts';
import { restoredByRepair } from '../status/drift.ts';
import { type Compared, type Stored, targetsOf } from '../status/facts.ts';
import { standingOf } from '../status/progress.ts';
import { outdatedStep } from './outdated-store.ts';

const STALE_SERVICES =
  'If no API server answers since a control plane got another config, reboot it so that etcd loads its certificates.';
const RESET_PLANE =
  'remove its etcd member, reset it at its console and apply a config generated from the current secrets.yaml';
const JOIN_CONFIG = 'and passed through ichor operation join-config';

/** Each step is one that the steps after it would be refused without. */
export function nextStep(stored: Stored, nodes: Compared): NextStep {
  const { directory, underWay, stranded, lost } = stored;
  const { outdated, exposed } = nodes;
  if (outdated.length > 0) return outdatedStep(outdated, nodes.unordered, directory);
  if (underWay !== undefined) return { ...operationStep(underWay, directory), operation: underWay.metadata.name };
  if (stranded.length > 0) {
    const targets = TARGETS.filter((target) => stranded.some((record) => record.targets.includes(target)));
    const description = 'Resume the rotation from its record.';
    if (targets.length === 0) return fix('Restore the damaged record from a backup, and resume its rotation.');
    const compromised = exposed.some(({ target, isCurrent }) => isCurrent && targets.includes(target));
    return rotationStep(description, { targets, compromised });
  }
  // A control plane cannot be excluded, so nothing else can start.
  const foreignPlanes = nodes.untrusted.filter((name) => nodes.controlPlanes.includes(name));
  if (foreignPlanes.length > 0)
    return resetStep(foreignPlanes, lost ? `${RESET_PLANE} ${JOIN_CONFIG}` : RESET_PLANE, [], directory);
  return lost === undefined ? nodeStep(stored, nodes) : lostStep(lost, nodes);
}

/** A lost rotation needs every control plane. One without a valid bootstrap token becomes Ready only through it. */
function lostStep(lost: LostRotation, nodes: Compared): NextStep {
  const lacksToken = lost.targets.includes('bootstrap-token');
  const plane = nodes.notReady.find(
    ({ name, isApiServer }) => nodes.controlPlanes.includes(name) && (isApiServer || !lacksToken),
  )?.name;
  if (plane === undefined) return restartStep(lost, nodes);
  return fix(
    `Make ${plane} and its API server ready. If it has an old config, save the config of ${plane}, and replace it with one generated from the bundle ${JOIN_CONFIG}.`,
  );
}

/** The rotation that replaces a lost one. No repair can run before it, so it leaves out the workers that need one. */
export function restartStep(lost: LostRotation, nodes: Compared): ReturnType<typeof replacingStep> {
  const excludeNodes = [...new Set([...(lost.excludeNodes ?? []), ...workersIn(nodes.drift, nodes)])];
  return replacingStep({ ...lost, excludeNodes });
}

function workersIn(drift: Compared['drift'], { workers }: Compared): string[] {
  return workers.filter((name) => drift.some(({ machine }) => machine === name));
}

/** The step for a store that is current and has no unfinished work. */
function nodeStep({ directory, partial, kept }: Stored, nodes: Compared): NextStep {
  const { exposed, drift, rebootRequired, unconfirmed, unread, leftOut, incomplete } = nodes;
  const away = unread.filter((name) => !nodes.controlPlanes.includes(name));
  const skipped = away.filter((name) => leftOut?.nodes.includes(name));
  const foreign = away.filter((name) => nodes.untrusted.includes(name));
  const revoked = targetsOf(exposed.filter((each) => each.isCurrent && each.revoked));
  // A repair would give these the bundle's revoked secret, so the response goes first and leaves them out.
  const workersAhead = workersIn(
    drift.filter(({ target }) => revoked.some((each) => each === target)),
    nodes,
  );
  const without = [...away, ...workersAhead];
  const repair = (description: string, approved: readonly string[] = []): NextStep =>
    repairStep(description, nodes, approved, without);
  const doubt = 'Whoever has the leaked secrets could be running such a node. Remove it unless you trust it.';
  const approval = (names: readonly string[]): NextStep => repair(`${doubt} If you do, approve it.`, names);
  const strangers = unconfirmed.filter((name) => nodes.controlPlanes.includes(name));
  if (strangers.length > 0) return approval(strangers);
  const isRepairable = (node: string): boolean => !unconfirmed.includes(node) && !away.includes(node);
  const hasStale = exposed.some(({ isCurrent, nodes: names }) => !isCurrent && names.some(isRepairable));
  const leaked = targetsOf(exposed.filter(({ isCurrent }) => isCurrent));
  const due = drift.filter(
    ({ machine }) => machine === undefined || (isRepairable(machine) && !without.includes(machine)),
  );
  if (due.length > 0 && restoredByRepair(revoked, drift, without).length === 0) {
    return nodes.objection === undefined
      ? repair('Bring the nodes back to the bundle.')
      : fix(`Ichor cannot repair this, because ${nodes.objection.replace(/\.?$/, '.')}`);
  }

  // Drift that cannot be repaired yet would block the rotation.
  const drifted = workersIn(due, nodes);
  const excludeNodes = [
    ...new Set([...(kept?.excludeNodes ?? []), ...skipped, ...foreign, ...unconfirmed, ...workersAhead, ...drifted]),
  ];
  if (leaked.length > 0)
    return rotation('Replace the leaked secrets.', leaked, { ...kept, excludeNodes, compromised: true }, nodes);
  if (nodes.revived?.length) return rotation('Replace those secrets again.', nodes.revived, { excludeNodes }, nodes);
  if (partial !== undefined)
    return rotation(`Rotate the rest to ${partial.source}.`, partial.remaining, { ...kept, excludeNodes }, nodes);
  if (hasStale) return repair('Remove the leaked secrets from the nodes.');
  if (rebootRequired.length > 0) return repair('Reboot the control planes, so that etcd reloads its CAs.');
  if (unconfirmed.length > 0) return approval(unconfirmed);
  if (foreign.length > 0) return resetStep(foreign, RESET_WORKER, skipped, directory);
  if (leftOut !== undefined) return fix(`${leftOut.message}.`);
  if (nodes.notReady.length > 0) return readinessStep(nodes.notReady);
  if (incomplete !== undefined) return fix(`Fix the list of nodes: ${incomplete}. ${STALE_SERVICES}`);
  return fix(`Make ${someNames(unread)} reachable. If a node is gone for good, delete its Node.`);
}

function repairStep(
  description: string,
  { onRetiredCa, unconfirmed }: Compared,
  approved: readonly string[],
  excluded: readonly string[],
): NextStep {
  const retired = onRetiredCa.filter((name) => approved.includes(name) || !unconfirmed.includes(name));
  const warning = `Only a retired Talos CA authenticates ${someNames(retired)}. Anyone with its key could pose as such a node, so if that key leaked, reset the node instead.`;
  return run(retired.length === 0 ? description : `${description} ${warning}`, [
    ...['config', 'apply'],
    ...(approved.length === 0 ? [] : ['--approve-node', approved.join()]),
    ...(excluded.length === 0 ? [] : ['--exclude-node', excluded.join()]),
    ...(retired.length === 0 ? [] : ['--trust-retired-ca']),
  ]);
}

/** The controller cannot read every archived bundle, so the CLI may reach a node that it cannot. */
function resetStep(
  names: readonly string[],
  reset: string,
  skipped: readonly string[],
  directory: string | undefined,
): NextStep {
  const why = skipped.length === 0 ? '' : `${someNames(skipped)} ${skipped.length === 1 ? 'was' : 'were'} left out. `;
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
