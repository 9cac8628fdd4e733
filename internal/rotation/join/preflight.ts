import { type Context, firstOf } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { gatesOfStart } from '../gates/index.ts';
import { delivered } from './delivery.ts';
import { everyNodeRead, noForeignSecrets } from './gates.ts';
import { meshBlocker, meshIsUp } from './mesh.ts';
import { joinOf, joinTargets, recordOf } from './state.ts';
import { JOIN_DESCRIPTORS } from './targets.ts';

/** Why the join secrets cannot be rotated. */
export function preflight(context: Context): Blocker | undefined {
  const checksMesh = delivered(context, 'mesh').length > 0 && recordOf(context) === undefined;
  return (
    firstOf(gatesOfStart(context), { ...context, targets: [] }) ??
    firstOf([everyNodeRead, inBundle, noForeignSecrets, ...(checksMesh ? [meshIsUp, meshBlocker] : [])], context)
  );
}

function inBundle(context: Context): Blocker | undefined {
  const missing = joinTargets(context.observation).find((target) => joinOf(context).bundle[target] === undefined);
  return (
    missing && { reason: 'JoinSecretUnsupported', message: `the bundle has no ${JOIN_DESCRIPTORS[missing].title}` }
  );
}
