import type { Context } from '../context.ts';
import { firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { joinOf, joinTargets, nodeJoin, recordOf } from './state.ts';
import { JOIN_DESCRIPTORS } from './targets.ts';

/** The join secrets of every node could be read. */
export function everyNodeRead({ observation }: Context): Blocker | undefined {
  return firstAnswer(observation.machines, ({ name, join }) => {
    if (join?.known !== false) return undefined;
    const message = `cannot read the join secrets of ${name}: ${join.message}`;
    return { reason: 'MachineUnknown', message, machines: [name] };
  });
}

/** Every node has the old or the new value. Someone else's change is reported, never overwritten. */
export function noForeignSecrets(context: Context): Blocker | undefined {
  const record = recordOf(context);
  const known = record === undefined ? [joinOf(context).bundle] : [record.old, record.new];
  for (const node of context.observation.machines) {
    for (const target of joinTargets(context.observation)) {
      const found = nodeJoin(node)?.config[target];
      if (found === undefined || known.some((values) => values[target] === found)) continue;
      if (context.observation.store.strays?.includes(found)) continue;
      const { title } = JOIN_DESCRIPTORS[target];
      const [reason, what] = record
        ? (['ForeignConfiguration', 'neither the old nor the new one'] as const)
        : (['BundleMismatch', 'not the one in secrets.yaml'] as const);
      return { reason, message: `the ${title} of ${node.name} is ${what}` };
    }
  }
  return undefined;
}
