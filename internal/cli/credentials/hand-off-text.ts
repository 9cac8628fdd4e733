import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { operationAbandonable } from '../../../api/v1alpha1/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { type HandOff, stepsBeforeSwitch } from '../../rotation/owner-steps/before-switch.ts';
import { clientLines } from '../clients/text.ts';
import type { Invocation } from '../command.ts';
import type { OpenedTarget, Suggesting } from '../open-target.ts';
import { section } from '../rotate/plan-text.ts';
import { followUpLines } from '../rotate/suggest.ts';
import { workloadStepText } from '../workloads-text.ts';

const WAITING = 'The rotation waits at the hand-off. The old credentials still work.';

/** Where the new credentials are: not on this host, beside the current ones, or in their place. */
type Credentials = 'unwritten' | 'offered' | 'switched';

/** The owner's steps at the hand-off. */
export function handOffLines(
  invocation: Suggesting & Pick<Invocation, 'output'>,
  target: OpenedTarget,
  handOff: HandOff,
  credentials: Credentials = 'offered',
): string[] {
  const { operation } = handOff;
  const isSwitched = credentials === 'switched';
  const steps = stepsBeforeSwitch(handOff).filter(({ endsWithHandOff }) => !(isSwitched && endsWithHandOff));
  const items = steps.flatMap((step) => {
    if (step.workloads) return workloadStepText(step);
    const isAtHand = step.topic === 'credentials' && credentials !== 'unwritten';
    return isAtHand ? `${step.text}.` : followUpLines(invocation, target, [step]);
  });
  const written = `New credentials verified and written to ${target.files.path('talosconfig')}.new and ${target.files.path('kubeconfig')}.new`;
  const gaps = (operation.status.clients?.gaps ?? []).map((line) => printable(line, 2_000));
  return [
    ...(credentials === 'offered' ? [written] : []),
    ...(isSwitched || operation.spec.rotation?.compromised ? [] : [WAITING]),
    ...(invocation.output.verbose ? clientLines(operation) : gaps),
    ...section(isSwitched ? 'Still to do:' : 'Before you complete the hand-off:', items),
  ];
}

/** The question at the hand-off, which says whether the rotation can still be undone after it. */
export function switchQuestion({ spec, status }: TalosOperation): string {
  const { abandonable } = operationAbandonable({ spec, status: { ...status, stage: 'Issuing' } });
  return `Complete the hand-off? The old credentials will stop working${abandonable ? '' : ', and you cannot roll back'}.`;
}
