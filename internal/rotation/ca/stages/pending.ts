import { adoptsTargets } from '../../../../api/v1alpha1/index.ts';
import { type Context, firstOf } from '../../context.ts';
import { act, type Blocker, blockedBy, type Decision } from '../../decision.ts';
import { certificatesPass } from '../../gates/certificates-pass.ts';
import { gatesOfStart } from '../../gates/index.ts';
import { hold } from '../../hold.ts';
import { adoption } from '../../quiescence.ts';

/**
 * Why the CA rotation cannot start. The check is skipped once the rotation record exists, because the targets are then
 * fixed and nodes may have changed.
 */
export function preflight(context: Context): Blocker | undefined {
  return context.observation.store.material === undefined ? firstOf(gatesOfStart(context), context) : undefined;
}

/** Stores the new CAs and checks them as they were read back, before any node gets them. */
export function prepare(context: Context): Decision | undefined {
  const { material, adoptedFrom } = context.observation.store;
  if (material === undefined) {
    const targets = context.targets.map((target) => target.name);
    const message = `storing new CAs for ${targets.join(', ')}`;
    return act({ kind: 'write-record', targets }, 'RecordWritten', message);
  }
  const damaged = certificatesPass(context);
  if (damaged !== undefined) return blockedBy(damaged);
  if (adoptedFrom === undefined) return undefined;
  const blocker = firstOf(gatesOfStart(context), context);
  return blocker === undefined ? adoption(context, adoptedFrom) : hold(context, blocker);
}

/** Refuses to resume from an earlier operation's rotation record if it holds other CAs than the spec requests. */
export function sameTargets({ observation, targets }: Context): Blocker | undefined {
  const { spec } = observation.operation;
  const held = targets.map(({ name }) => name).join(', ');
  if (adoptsTargets(spec) || spec.caRotation?.targets?.join(', ') === held) return undefined;
  const message = `rotation.yaml belongs to an unfinished rotation of ${held}; rotate exactly those to finish it`;
  return { reason: 'ForeignOperation', message };
}
