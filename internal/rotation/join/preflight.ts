import type { JoinTarget } from '../../../api/v1alpha1/index.ts';
import { type Context, firstBlocker, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { gatesOfStart } from '../gates/index.ts';
import { joinOf, joinTargets, nodeJoin, recordOf } from './state.ts';
import { JOIN_DESCRIPTORS } from './targets.ts';

/** Why the join secrets cannot be rotated. */
export function preflight(context: Context): Blocker | undefined {
  const targets = joinTargets(context.observation);
  return (
    firstBlocker(gatesOfStart(context), { ...context, targets: [] }) ??
    everyNodeRead(context) ??
    targets.map((target) => unsupported(context, target)).find((blocker) => blocker !== undefined) ??
    noForeignSecrets(context)
  );
}

function unsupported(context: Context, target: JoinTarget): Blocker | undefined {
  const { title, unsupported: whyNot } = JOIN_DESCRIPTORS[target];
  const reason = 'JoinSecretUnsupported';
  if (joinOf(context).bundle[target] === undefined) return { reason, message: `the bundle has no ${title}` };
  for (const node of context.observation.machines.filter(isKnown)) {
    const join = nodeJoin(node);
    const why = join?.config[target] && whyNot?.(node, join);
    if (why) return { reason, message: `the ${title} of ${node.name} cannot be rotated: ${why}` };
  }
  return undefined;
}

/** The join secrets of every node could be read. */
export function everyNodeRead({ observation }: Context): Blocker | undefined {
  for (const { name, join } of observation.machines) {
    if (join?.known !== false) continue;
    const message = `cannot read the join secrets of ${name}: ${join.message}`;
    return { reason: 'MachineUnknown', message, machines: [name] };
  }
  return undefined;
}

/** Every node has the old or the new value. Someone else's change is reported, never overwritten. */
export function noForeignSecrets(context: Context): Blocker | undefined {
  const record = recordOf(context);
  const known = record === undefined ? [joinOf(context).bundle] : [record.old, record.new];
  for (const node of context.observation.machines) {
    for (const target of joinTargets(context.observation)) {
      const found = nodeJoin(node)?.config[target];
      if (found === undefined || known.some((values) => values[target] === found)) continue;
      const { title } = JOIN_DESCRIPTORS[target];
      return record === undefined
        ? { reason: 'BundleMismatch', message: `the ${title} of ${node.name} is not the one in secrets.yaml` }
        : {
            reason: 'ForeignConfiguration',
            message: `the ${title} of ${node.name} is neither the old nor the new one`,
          };
    }
  }
  return undefined;
}
