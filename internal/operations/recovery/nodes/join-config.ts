import { isRepair, JOIN_TARGETS, type TalosOperation } from '../../../../api/v1alpha1/index.ts';
import { EffectRefusedError } from '../../../engine/act/effect-error.ts';
import { createIdentities, createMemory, createSession, type Ports } from '../../../engine/index.ts';
import {
  type JoinConfig,
  NodesChangedError,
  renderImportedConfig,
  renderJoinConfig,
  renderStrandedConfig,
} from '../../../engine/join-config.ts';
import type { ClusterStore } from '../../../store/index.ts';
import { readStrandedRotation, type StrandedRotation } from '../../../store/stranded-rotation.ts';
import { OperationError } from '../../error.ts';
import { anyEndpointAnswers } from '../../export/recovery.ts';
import { findOperation, operationUnderWay } from '../../operations.ts';
import { auditRequest } from './audit.ts';

type JoinPorts = Ports & { readonly store: ClusterStore };

/** A machine config file that the user would normally give a node. */
export interface UsualConfig {
  readonly text: string;
  readonly path: string;
}

/**
 * Gives a machine config the secrets that a node needs to join at the current stage of a rotation. After an import in
 * mid-rotation there may be no operation.
 * Errors: `refused` outside a rotation, and for a config that was not generated from this cluster's bundle.
 */
export async function joinConfig(
  ports: JoinPorts,
  name: string | undefined,
  usual: UsualConfig,
): Promise<JoinConfig & { readonly operation: TalosOperation | undefined; readonly stranded?: StrandedRotation }> {
  const { store } = ports;
  try {
    const stranded = name === undefined ? await readStrandedRotation(store) : undefined;
    if (stranded !== undefined && !(await anyEndpointAnswers(ports)))
      return {
        ...(await renderStrandedConfig(store, stranded, usual.text, usual.path)),
        operation: undefined,
        stranded,
      };
    const isImported = name === undefined && (await store.readState()).lost !== undefined;
    if (isImported && !hasStarted(await operationUnderWay(store)))
      return { ...(await renderImportedConfig(store, usual.text, usual.path)), operation: undefined };
    if (stranded !== undefined) {
      const advice =
        'A control plane answers, so resume the rotation first. For the command, run ichor cluster status.';
      throw new OperationError('refused', 'a rotation is unfinished, and no operation is resuming it', advice);
    }
    const operation = await findOperation(store, name);
    return { ...(await forOperation(ports, operation, usual)), operation };
  } catch (error) {
    if (!(error instanceof EffectRefusedError)) throw error;
    throw new OperationError('refused', error.message, adviceFor(error, usual), error);
  }
}

function adviceFor(error: EffectRefusedError, { path }: UsualConfig): string {
  if (!(error instanceof NodesChangedError))
    return "Start from a config that was generated from this cluster's secrets.yaml, with your usual patches.";
  const advice = `The cluster's config was changed outside this rotation. If the change is to stay, make it in ${path} too.`;
  // Suggest undoing the change only for join secrets. Undoing a CA or key can lock nodes out or make data unreadable.
  const canUndo = error.targets.every((target) => JOIN_TARGETS.some((each) => each === target));
  return canUndo ? `${advice} Otherwise undo the change on the nodes, unless the old value has leaked.` : advice;
}

function hasStarted(operation: TalosOperation | undefined): boolean {
  return operation !== undefined && !isRepair(operation.spec) && !['Pending', 'Done'].includes(operation.status.stage);
}

function refuseUnlessStarted(operation: TalosOperation): void {
  if (hasStarted(operation)) return;
  throw new OperationError(
    'refused',
    `${operation.metadata.name} is not a rotation in progress`,
    'A config generated from the current secrets.yaml needs no change.',
  );
}

async function forOperation(ports: JoinPorts, operation: TalosOperation, usual: UsualConfig): Promise<JoinConfig> {
  refuseUnlessStarted(operation);
  const { clock } = ports;
  const session = createSession(ports);
  try {
    const input = { ports, session, identities: createIdentities(clock), memory: createMemory(clock), operation };
    const config = await renderJoinConfig(input, usual.text, usual.path);
    const message = `a ${config.role} config with the current secrets was written for a new node`;
    await auditRequest(ports, operation, { effect: 'write-join-config', outcome: 'ok', message });
    return config;
  } catch (error) {
    // Check whether the failure is because the rotation has ended meanwhile and removed its records.
    if (error instanceof EffectRefusedError)
      refuseUnlessStarted(await findOperation(ports.store, operation.metadata.name));
    throw error;
  } finally {
    session.close();
  }
}
