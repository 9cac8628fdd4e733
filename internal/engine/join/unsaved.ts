import { rolloutOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { JoinRotationRecord } from '../../../pkg/bundle/index.ts';
import { renderJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';
import type { NodeJoin } from '../../rotation/join/observation.ts';
import type { TalosReading } from '../../rotation/observation.ts';
import { digestOf } from '../observe/standing.ts';

interface Node {
  readonly client: TalosMachine;
  readonly talos: TalosReading;
  readonly config: NodeJoin['config'];
}

/**
 * Explains a difference between a node's saved and running configs that this operation caused: its `trial` of the new
 * cluster identity, or its `staged` Talos token. `undefined` for any other difference, or none.
 */
export async function ownUnsaved(
  { status }: TalosOperation,
  record: JoinRotationRecord | undefined,
  { client, talos, config }: Node,
): Promise<NodeJoin['unsaved']> {
  const { configDigest, keptDigest = configDigest, isSaving } = talos;
  if (record === undefined || keptDigest === configDigest || isSaving) return undefined;
  const identity = joinFingerprints(record.new)['cluster-identity'];
  const before = rolloutOf(status).applied.find(({ machine }) => machine === client.name);
  const isTried = status.joinRotation?.meshTrials !== undefined && config['cluster-identity'] === identity;
  if (isTried && before?.configDigest === keptDigest) return 'trial';
  const { talosToken } = record.new;
  if (talosToken === undefined) return undefined;
  const running = (await client.configuration('active')).config.expose();
  return digestOf(renderJoinSecrets(running, { talosToken })) === keptDigest ? 'staged' : undefined;
}
