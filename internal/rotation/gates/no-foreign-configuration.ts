import { askNodes, type Context, firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Nobody else has changed the CAs that are being rotated. Such an edit is reported, never overwritten. */
export function noForeignConfiguration(context: Context): Blocker | undefined {
  return askNodes(context, (machine) =>
    firstAnswer(context.targets, ({ name }) => {
      const standing = machine.talos.value.standing[name];
      if (standing.stage !== 'Foreign') return undefined;
      return {
        reason: 'ForeignConfiguration',
        message: `${machine.name}, ${name}: ${standing.why}`,
        subject: { node: machine.name },
      };
    }),
  );
}
