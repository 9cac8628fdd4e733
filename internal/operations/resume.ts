import {
  isAtLeast,
  isRepair,
  type KeyRotationSpec,
  operationAbandonable,
  type RotationSpec,
  TARGETS,
  type TalosOperation,
  targetsOfOperation,
  tracksOf,
} from '../../api/v1alpha1/index.ts';
import { routeRequest } from '../rotation/keys/route.ts';
import { isLeakResponse } from '../rotation/queue.ts';
import type { LostRotation } from '../store/lost-rotation.ts';
import type { ClusterView } from './cluster-view.ts';
import { OperationError } from './error.ts';
import { resumeCommand, type SpecChange } from './operations.ts';
import { type RotationRequest, specOf } from './request.ts';

/**
 * `rotate` resumes any rotation, and the two older commands one of their own secrets.
 * Errors: `refused` if the request describes another operation than the one in progress.
 */
export function checkResumable(operation: TalosOperation, request: RotationRequest): void {
  const { metadata, spec } = operation;
  const active = TARGETS.filter((target) => targetsOfOperation(operation).includes(target)).join(', ');
  const asked = request.targets?.join(', ') ?? active;
  const fits =
    request.command === 'rotate' ? !isRepair(spec) : tracksOf(spec).join() === tracksOf(specOf(request)).join();
  if (fits && asked === active) return;
  const doing = isRepair(spec) ? 'repairing drift' : `rotating ${active}`;
  const orAbort = operationAbandonable(operation).abandonable
    ? `, or abort it: ichor operation abort ${metadata.name}`
    : '';
  throw new OperationError(
    'refused',
    `the operation ${metadata.name} is already ${doing}${asked === active ? '' : `, but you requested ${asked}`}`,
    `Finish it first: run ${resumeCommand(operation)} without choosing secrets${orAbort}`,
  );
}

/**
 * Fills in the secrets of a `rotate` that names none and starts a new operation: all of them when it reports a leak
 * during an ordinary operation, and those of a lost rotation after an import.
 */
export function withImpliedTargets(
  request: RotationRequest,
  underWay: TalosOperation | undefined,
  lost: LostRotation | undefined,
): RotationRequest {
  if (request.command !== 'rotate' || request.targets !== undefined) return request;
  if (underWay !== undefined)
    return request.rotation?.compromised && !isLeakResponse(underWay) ? { ...request, targets: TARGETS } : request;
  if (lost === undefined) return request;
  const rotation = { ...request.rotation, ...(lost.compromised && { compromised: true }) };
  return { ...request, targets: lost.targets, rotation };
}

/** What a request changes in the operation that it resumes. Errors: `refused` for a change that comes too late. */
export async function resumedSpec(
  view: ClusterView,
  operation: TalosOperation,
  { given, keys = {}, rotation, approveNodes }: RotationRequest,
): Promise<SpecChange> {
  const { spec, status } = operation;
  const tracks = tracksOf(spec);
  const changed: RotationSpec = {
    ...(approveNodes && spec.rotation?.compromised && { nodes: await approved(view, spec.rotation, approveNodes) }),
    ...(rotation?.meshInterruptions &&
      tracks.includes('join') && { meshInterruptions: (status.joinRotation?.meshTrials ?? 0) + 1 }),
  };
  const excludeNodes = given?.excludeNodes ?? spec.excludeNodes?.filter((name) => !approveNodes?.includes(name));
  if (given?.excludeNodes) checkExcludable(given.excludeNodes, await view.machines().catch(() => []));
  return {
    ...given,
    ...(changed.nodes && excludeNodes && { excludeNodes }),
    ...(tracks.includes('keys') && { keyRotation: resumedKeys(operation, keys) }),
    ...(Object.keys(changed).length > 0 && { rotation: { ...spec.rotation, ...changed } }),
  };
}

/** Errors: `refused` if one of these names is that of a control plane. */
export function checkExcludable(
  names: readonly string[],
  nodes: readonly { readonly name: string; readonly role?: string | undefined }[],
): void {
  const plane = nodes.find(({ name, role }) => role === 'controlplane' && names.includes(name))?.name;
  if (plane === undefined) return;
  throw new OperationError(
    'refused',
    `${plane} is a control plane, and only workers can be excluded`,
    `If it is lost, retire it with ichor operation retire-node --node ${plane}. Nothing was changed.`,
  );
}

function resumedKeys(
  { metadata, spec, status }: TalosOperation,
  { rewrite, ...given }: KeyRotationSpec,
): KeyRotationSpec {
  const current = spec.keyRotation ?? {};
  const { kms: _kms, ...local } = current;
  const { keyName: _keyName, ...unnamed } = current;
  // No flag unsets a field, so a change of provider drops the one that the new provider cannot have.
  const kept = given.provider === 'kms' ? unnamed : local;
  const next = {
    ...(given.provider === undefined ? current : kept),
    ...given,
    ...(rewrite && { rewrite: { ...current.rewrite, ...rewrite } }),
  };
  if (!isAtLeast(status.stage, 'Issuing') || routeRequest(next) === routeRequest(current)) return next;
  throw new OperationError(
    'refused',
    `operation ${metadata.name} already uses its new key, so the provider, name and resources can no longer change`,
    'Resume it without those options, then start another rotation.',
  );
}

/** The approved nodes, with these added at their current addresses. */
async function approved(
  view: ClusterView,
  { nodes = [] }: RotationSpec,
  names: readonly string[],
): Promise<typeof nodes> {
  const machines = await view.machines();
  const added = names.map((name) => {
    const machine = machines.find((each) => each.name === name);
    if (machine === undefined) throw new OperationError('refused', `--approve-node: the cluster has no node ${name}`);
    return { name, address: machine.address };
  });
  return [...nodes.filter(({ name }) => !names.includes(name)), ...added];
}
