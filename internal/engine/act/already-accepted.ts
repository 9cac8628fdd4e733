import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { RotationRecord } from '../../../pkg/bundle/index.ts';
import { stageOf } from '../../../pkg/machineconfig/index.ts';
import { isKnown } from '../../rotation/context.ts';
import { abandonedValues } from '../../rotation/history/order.ts';
import { readChanges } from '../../store/changes.ts';
import { straysOf } from '../../store/lost-rotation.ts';
import type { CaChange } from '../material.ts';
import type { Actor } from './actor.ts';
import { EffectRefusedError } from './effect-error.ts';

/**
 * For each CA that the user supplied, finds the nodes that the cluster's owner has already configured to accept it. An
 * abort must leave the CA on those nodes. A CA that an earlier rotation left behind does not count.
 */
export async function alreadyAccepted(
  { ports, session, observed }: Actor,
  changes: readonly CaChange[],
): Promise<NonNullable<RotationRecord['acceptedBy']>> {
  const leftOver = [...straysOf(observed.state.lost), ...abandonedValues(await readChanges(ports.store))];
  const found: Partial<Record<CaTarget, string[]>> = {};
  for (const machine of observed.observation.machines.filter(isKnown)) {
    const loaded: readonly unknown[] = Object.values(machine.talos.value.pki).flat();
    const held = changes.filter(
      ({ new: { certificate } }) =>
        loaded.includes(certificate.fingerprint) && !leftOver.includes(certificate.fingerprint),
    );
    if (held.length === 0) continue;
    const { name } = machine;
    const config = (await session.talos(machine, (client) => client.configuration('active'))).config.expose();
    for (const change of held) {
      const stage = stageOf(config, change, `the config of ${name}`);
      if (stage === 'Accepting') found[change.target] = [...(found[change.target] ?? []), name];
      // Ichor infers a worker's stage from the order of its acceptedCAs, so a new CA listed first would look like
      // Issuing.
      if (stage === 'Issuing') {
        throw new EffectRefusedError(
          `${name} lists the new ${change.target} CA before the current one in acceptedCAs. Put the current one first`,
        );
      }
    }
  }
  return found;
}
