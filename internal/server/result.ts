import { create } from '@bufbuild/protobuf';
import { isRepair, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { type Result, ResultSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import { staleWorkloadsGap } from '../engine/report/evidence.ts';
import type { FleetCluster } from '../operations/fleet/fleet.ts';
import { headlineOf } from '../operations/report/headline.ts';
import { secretRows } from '../operations/report/secret-rows.ts';
import { readReaders } from '../operations/stale/bundle-readers.ts';
import { encryptedCopiesOf } from '../operations/stale/encrypted-copies.ts';
import { recordsWarning } from '../operations/stale/git-exposure.ts';
import { otherCheckouts, unreadCopies } from '../operations/stale/stale-copies.ts';
import { noteText } from '../rotation/notes.ts';
import { outcomesOf } from '../rotation/outcomes/rows.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { readEvidence } from '../store/evidence.ts';
import { readStepsAfterwards } from '../store/owner-steps.ts';
import { commandWords, pageText, stepMessage } from './steps.ts';

/** The page has buttons for the files, so its command is the one that does more. */
const MERGE_STEP: OwnerStep = {
  text: 'The CLI can also merge the new credentials into your own configs, and select their contexts',
  command: 'cluster credentials --merge',
  topic: 'credentials',
};

/** What a completed rotation has recorded, if that is still stored. */
export async function evidenceOf(
  store: FleetCluster['store'],
  { metadata, spec, status }: TalosOperation,
): ReturnType<typeof readEvidence> {
  if (status.phase !== 'Completed' || isRepair(spec)) return undefined;
  const evidence = await readEvidence(store, metadata.name).catch(() => undefined);
  return evidence?.uid === metadata.uid ? evidence : undefined;
}

/**
 * The result for each secret of a completed rotation, and the next steps. `undefined` if its verification results were
 * not stored. The UI then shows the operation's message.
 */
export async function resultOf(
  { store, namespace, selection }: FleetCluster,
  operation: TalosOperation,
): Promise<Result | undefined> {
  const evidence = await evidenceOf(store, operation);
  if (evidence === undefined) return undefined;
  // The outcomes are current, and may contradict what was recorded at completion.
  const outdated = outcomesOf(operation) && staleWorkloadsGap(operation);
  const secrets = secretRows(evidence);
  return create(ResultSchema, {
    secrets,
    headline: headlineOf(secrets),
    nextSteps: [
      ...(await custodySteps({ store, selection }, operation)),
      ...(await readStepsAfterwards(store, operation)),
    ]
      .filter(({ topic }) => topic !== 'leak')
      .map((step) => stepMessage(step.restoresAccess ? MERGE_STEP : step, { namespace, selection })),
    leftToUser: evidence.leftToUser ?? [],
    gaps: evidence.gaps.filter((gap) => gap !== outdated).map((gap) => pageText(gap, { namespace, selection })),
  });
}

/** The steps for an encrypted bundle: check who can open it, and get the new keys into it and into its repository. */
async function custodySteps(
  { store, selection }: Pick<FleetCluster, 'store' | 'selection'>,
  { spec, metadata }: TalosOperation,
): Promise<OwnerStep[]> {
  const { directory } = store;
  if (directory === undefined) return [];
  try {
    const { found, step } = await readReaders(store, spec, `ichor ${commandWords('config apply', selection)}`);
    const warnings = found.filter(({ rank }) => rank === 'risk').map(noteText);
    const unread = unreadCopies(await encryptedCopiesOf(store, directory, spec.rotation), { spec });
    return [
      [...warnings, step ?? []].flat().join(' '),
      ...unread.map(({ what, refresh }) => `${what} may still hold the old keys. ${refresh}`),
      ...(await otherCheckouts(store)).map((each) => each.step),
      ...(await recordsWarning(directory, metadata)),
    ].flatMap((text) => (text ? { text } : []));
  } catch {
    // The cluster's page reports a bundle that cannot be read.
    return [];
  }
}
