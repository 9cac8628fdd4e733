import { type Context, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { nodesApproved } from '../membership/approvals.ts';

/** Before the start, every node has exactly the bundle's CAs. */
export function bundleIsThisClusters(context: Context): Blocker | undefined {
  for (const { name, talos } of context.observation.machines.filter(isKnown)) {
    for (const target of context.targets) {
      const standing = talos.value.standing[target.name];
      if (standing.stage === 'Before' || standing.stage === 'NotConcerned') continue;
      const found = standing.stage === 'Foreign' ? standing.why : `it is already at stage ${standing.stage}`;
      const message = `${name}, ${target.name}: ${found}; expected what secrets.yaml holds`;
      return { reason: 'BundleMismatch', message, subject: { node: name } };
    }
  }
  return nodesApproved(context);
}
