import type { Context } from '../context.ts';
import { firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { rebootedNodes } from '../reboot/losses.ts';

/**
 * Checks that the next node to reboot can come back, on the same Talos version. Before the start, it checks every
 * control plane that is certain to reboot. The risks are only read for operations that reboot.
 */
export function safeToReboot(context: Context): Blocker | undefined {
  const { observation, rebooted } = context;
  const nodes = rebooted ? [rebooted] : rebootedNodes(context);
  return firstAnswer(observation.machines, ({ name, rebootRisks }) => {
    if (rebootRisks === undefined || !nodes.includes(name)) return undefined;
    if (!rebootRisks.known)
      return {
        reason: 'MachineUnknown',
        message: `cannot check that ${name} can reboot: ${rebootRisks.message}`,
        subject: { node: name },
      };
    const { stagedUpgrade, timeProblem } = rebootRisks.value;
    if (stagedUpgrade !== undefined)
      return {
        reason: 'UpgradeStaged',
        message: `a reboot of ${name} would install the staged upgrade ${stagedUpgrade}`,
        subject: { node: name },
      };
    const message = `${name} cannot reach any time server, so etcd would not start after a reboot (${timeProblem})`;
    return timeProblem === undefined
      ? undefined
      : { reason: 'TimeServerUnreachable', message, subject: { node: name } };
  });
}
