import { isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { EffectRefusedError } from '../../engine/act/effect-error.ts';
import { createIdentities, createMemory, createSession, type Ports } from '../../engine/index.ts';
import { type JoinConfig, renderJoinConfig } from '../../engine/join-config.ts';
import type { ClusterStore } from '../../store/index.ts';
import { OperationError } from '../error.ts';
import { auditRequest } from './audit.ts';

/**
 * Gives a machine config the secrets that a node needs to join at the current stage of a rotation.
 * Errors: `refused` outside a rotation, and for a config that was not generated from this cluster's bundle.
 */
export async function joinConfig(
  ports: Ports & { readonly store: ClusterStore },
  operation: TalosOperation,
  { text, path }: { readonly text: string; readonly path: string },
): Promise<JoinConfig> {
  const { metadata, spec, status } = operation;
  if (isRepair(spec) || status.stage === 'Pending' || status.stage === 'Done') {
    throw new OperationError(
      'refused',
      `${metadata.name} is not a rotation in progress`,
      'A config generated from the current secrets.yaml needs no change.',
    );
  }
  const { clock } = ports;
  const session = createSession(ports);
  try {
    const input = { ports, session, identities: createIdentities(clock), memory: createMemory(clock), operation };
    const config = await renderJoinConfig(input, text, path);
    const message = `a ${config.role} config with the current secrets was written for a new node`;
    await auditRequest(ports, operation, { effect: 'write-join-config', outcome: 'ok', message });
    return config;
  } catch (error) {
    if (!(error instanceof EffectRefusedError)) throw error;
    const advice = "Start from a config that was generated from this cluster's secrets.yaml, with your usual patches.";
    throw new OperationError('refused', error.message, advice, error);
  } finally {
    session.close();
  }
}
