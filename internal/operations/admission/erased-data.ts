import type { Observation } from '../../rotation/observation.ts';
import { lossAdvice, lossMessage } from '../../rotation/reboot/losses.ts';
import { readKnowledge, recordsFor } from '../../store/knowledge.ts';
import { unacceptedLosses } from '../workloads/reboot-losses.ts';
import type { Facts } from './facts.ts';
import type { Refusal, Rotate } from './move.ts';
import { byHand } from './steps.ts';

/**
 * Refuses a new rotation whose reboots would erase a pod or its data. One that resumes a rotation record is never
 * refused, because the nodes may use its secrets.
 */
export async function erasedDataRefusal(
  { isAdvice }: Rotate,
  { view, store, settings }: Facts,
  observation: Observation,
): Promise<Refusal | undefined> {
  if (isAdvice) return undefined;
  const losses = await unacceptedLosses(view, observation, settings);
  if (losses.known && losses.value.length === 0) return undefined;
  const { records } = await readKnowledge(store);
  if (records.some(({ name }) => recordsFor(observation.operation).includes(name))) return undefined;
  const message = losses.known
    ? lossMessage(losses.value)
    : `cannot check what a reboot would erase: ${losses.message}`;
  const cure = losses.known ? lossAdvice(losses.value) : 'Check that the Kubernetes API answers, and try again.';
  return { reason: 'RebootErasesData', message, first: [byHand(cure)], advice: (unchanged) => `${cure}\n${unchanged}` };
}
