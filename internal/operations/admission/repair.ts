import { adviceFor, CLAUSES, TARGETS, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { outlivedCa } from '../../engine/expired-cas.ts';
import { knownLeaks } from '../../engine/leaks/exposure.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { controlPlanes } from '../../rotation/context.ts';
import { whyUnknown } from '../../rotation/gates/every-machine-known.ts';
import { nothingStaged } from '../../rotation/gates/nothing-staged.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { isApproved } from '../../rotation/membership/approvals.ts';
import { someNames } from '../../rotation/names.ts';
import { remediesFor } from '../../rotation/remedies/index.ts';
import { upheldAmong } from '../../rotation/repair/drift.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { secretObjection, whyUnrepairable } from '../../rotation/repair/objections.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { replacingStep } from '../../store/lost-rotation.ts';
import { readKeptOptions } from '../../store/source-bundle.ts';
import { claimantOf, claimRefusal, ownerOf, readClaim } from '../claim.ts';
import { operationUnderWay } from '../operations.ts';
import { approvalAdvice, DOUBT, unapprovedText } from '../recovery/approval.ts';
import { draftRepair, type RepairDraft, repairToResume } from '../recovery/draft-repair.ts';
import { restoredByRepair } from '../status/drift.ts';
import type { Facts } from './facts.ts';
import { withForeignNodes } from './foreign-nodes.ts';
import type { AdvisedStep, Refusal, Repair, ReplaceExpired } from './move.ts';
import { unknownNode, wrongExclusionIn } from './options.ts';
import { byHand, orByHand, repairWithout, stepsOf, toEnd, toRepair, toRotate } from './steps.ts';
import { expiredCa, missingRecordRefusal, storeNotCurrent, strandedRecordRefusal } from './store.ts';
import { trackedBundleRefusal } from './tracked-keys.ts';

/** Why a repair must not start or resume. */
export async function repairRefusal(move: Repair, facts: Facts): Promise<Refusal | undefined> {
  const underWay = await repairToResume(facts);
  const early = await otherWork(move, facts, underWay);
  if (early !== undefined) return early;
  const draft = draftRepair(await facts.drift(), move.request, underWay);
  const { observation } = draft;
  const lasting =
    wrongOptions(move, draft) ??
    (await storeNotCurrent(facts, observation.machines, 'repair')) ??
    (await expiredCa(facts)) ??
    (await restoresRevoked(move, facts, draft));
  if (lasting !== undefined || (underWay !== undefined && keepsKey(underWay.spec))) return lasting;
  return (
    lacksApproval(move, draft) ??
    (await blockedAtOnce(move, facts, draft)) ??
    unreadSecrets(move, draft) ??
    objection(draft) ??
    needsRetiredCa(move, draft)
  );
}

/**
 * Refuses to replace expired CAs if the repair that must follow could not run, for example because the nodes have a
 * different CA from the bundle.
 */
export async function replacementRefusal(move: ReplaceExpired, facts: Facts): Promise<Refusal | undefined> {
  const underWay = await repairToResume(facts);
  const early = await otherWork(move, facts, underWay);
  if (early !== undefined) return early;
  const draft = draftRepair(await facts.drift(), move.request, underWay);
  const context = contextOf(draft.observation);
  const blocker = controlPlanes(context).map(whyUnknown).find(Boolean) ?? nothingStaged(context);
  if (blocker !== undefined) return { ...blocker, first: [byHand(adviceFor(blocker.reason))] };
  const problem = whyUnrepairable(context);
  return problem === undefined ? (objection(draft) ?? trackedBundleRefusal(facts)) : unrepairable(problem);
}

/**
 * Refuses a repair while a rotation is unfinished, because it would undo the rotation's changes. The exception is the
 * replacement of a CA that has expired during the rotation.
 */
async function otherWork(
  { kind }: Repair | ReplaceExpired,
  facts: Facts,
  underWay: TalosOperation | undefined,
): Promise<Refusal | undefined> {
  const { store } = facts;
  const message = 'a rotation is in progress';
  const rotation = underWay === undefined ? await operationUnderWay(store) : undefined;
  if (rotation !== undefined && rotation.status.phase !== 'Pending') {
    const refusal: Refusal = { reason: 'ForeignOperation', message, first: toEnd(facts, rotation) };
    if (rotation.status.stage === 'Pending') return refusal;
    if (kind === 'repair') return (await outlivedCa(store, rotation)) ? undefined : refusal;
    // The store keeps only one previous bundle. Refuse if the rotation has stored one, because it still needs it.
    const importing =
      'Import the cluster into a new directory, and replace the expired CA there. Keep this store for its backups.';
    const hasPrevious = (await store.readState()).previous && ({ ...refusal, first: [byHand(importing)] } as const);
    return hasPrevious ?? missingRecordRefusal(facts);
  }
  if (underWay === undefined) {
    const stranded = await strandedRecordRefusal(facts);
    if (stranded !== undefined) return { ...stranded, message };
    const { lost } = await facts.store.readState();
    if (lost !== undefined) {
      const first: AdvisedStep = { ...toRotate(facts, '', lost), advice: replacingStep(lost) };
      return {
        reason: 'RotationInterrupted',
        message: 'this cluster was imported in the middle of a rotation',
        first: [first],
      };
    }
  }
  const elsewhere = await rotationElsewhere(facts, underWay);
  return elsewhere === undefined
    ? undefined
    : {
        reason: 'ForeignOperation',
        message: elsewhere,
        first: [byHand('Let that rotation finish first.')],
        advice: 'Nothing was changed.',
      };
}

async function rotationElsewhere(
  { store, view, clock }: Facts,
  own: TalosOperation | undefined,
): Promise<string | undefined> {
  const owner = await ownerOf(store);
  try {
    const claimant = await claimantOf(store, owner, own?.metadata.name);
    return claimRefusal(await view.session.anyKube(await view.controlPlanes(), readClaim), claimant, clock.now());
  } catch {
    // Do not refuse if the rotation Lease cannot be read: the repair may be what brings the Kubernetes API back.
    return undefined;
  }
}

function wrongOptions({ request }: Repair, { observation }: RepairDraft): Refusal | undefined {
  return (
    unknownNode(request.approved, observation.machines) ?? wrongExclusionIn(observation, request.spec.excludeNodes)
  );
}

/**
 * Refuses a repair that would restore a secret that was revoked after a leak. Otherwise the engine would start it, and
 * then block at the step that restores the secret.
 */
async function restoresRevoked(move: Repair, facts: Facts, draft: RepairDraft): Promise<Refusal | undefined> {
  const { store, view } = facts;
  const { drift, observation, spec } = draft;
  if (drift.length === 0) return undefined;
  const { bundle } = await store.readState();
  const held = secretsInBundle(bundle);
  const leaks = await knownLeaks(store, view.session, observation.machines, upheldAmong(draft, held));
  const revoked = leakedAmong(
    leaks.filter((entry) => entry.revoked),
    held,
  ).map(({ target }) => target);
  const targets = restoredByRepair(revoked, drift, spec.excludeNodes ?? []);
  if (targets.length === 0) return undefined;
  const ahead = observation.machines
    .filter(({ name, role }) => role === 'worker' && !spec.excludeNodes?.includes(name))
    .filter(({ name }) =>
      drift.some(({ machine, target }) => machine === name && targets.some((each) => each === target)),
    )
    .map(({ name }) => name);
  const leaked = TARGETS.filter((target) => leakedAmong(leaks, held).some((each) => each.target === target));
  const { to } = await readKeptOptions(store, bundle);
  return {
    reason: 'SecretLeaked',
    message: `the bundle's ${targets.join(', ')} was revoked after a leak, and a repair would restore it`,
    first: [
      toRotate(facts, 'Replace the leaked secrets.', { to, targets: leaked, compromised: true }),
      ...(ahead.length > 0
        ? [repairWithout(move, ahead, `Leave out ${someNames(ahead)}, which would get a revoked secret.`)]
        : []),
    ],
  };
}

/**
 * Refuses a repair if a node is not approved to receive secrets. If the repair has other work to do, it skips an
 * unapproved worker instead.
 */
function lacksApproval({ request }: Repair, { observation, unapproved, next }: RepairDraft): Refusal | undefined {
  const skipped = next === undefined ? [] : unapproved;
  const strangers = observation.machines.filter((node) => !isApproved(observation, node) && !skipped.includes(node));
  if (strangers.length === 0) return undefined;
  const names = strangers.map(({ name }) => name);
  const approved = [...(request.approved ?? []), ...names];
  const excludeNodes = request.spec.excludeNodes?.filter((name) => !names.includes(name));
  return {
    reason: 'NodeNotApproved',
    message: unapprovedText(strangers),
    first: [toRepair(DOUBT, { ...request, approved, spec: { ...request.spec, excludeNodes } })],
    advice: `${approvalAdvice(names)} Nothing was changed.`,
  };
}

/** Refuses a new repair that would be blocked at its first step. */
async function blockedAtOnce(move: Repair, facts: Facts, draft: RepairDraft): Promise<Refusal | undefined> {
  const { decision, observation, isResumed } = draft;
  if (decision === undefined || (decision.reason !== 'RepairRefused' && (decision.kind === 'act' || isResumed)))
    return undefined;
  // Report a problem with an encryption key first, because it explains why the API servers are not ready.
  const key = repairOf(draft).withOldKeys?.length ? objection(draft) : undefined;
  const { reason, message } = decision;
  if (key !== undefined || reason === 'RepairRefused') return key ?? unrepairable(message);
  // Drop the remedy that recommends `config apply`. It is meant for a TalosOperation, and here that is the command
  // being refused.
  const remedies = remediesFor({ reason, message }, observation).filter(
    ({ intent }) => intent?.kind !== 'repair' || intent.approveNodes !== undefined,
  );
  const steps = await withForeignNodes({ reason, message }, observation, facts, stepsOf(facts, move, remedies));
  const away = contextOf(observation).observation.machines.filter(
    ({ role, talos }) => role === 'worker' && !talos.known,
  );
  // Recommend skipping unreadable workers first. Unlike a rotation, a repair does no harm to a node that it skips.
  const skip =
    away.length > 0
      ? [
          withoutWorkers(
            move,
            away.map(({ name }) => name),
          ),
        ]
      : [];
  const others = steps.filter(({ option }) => skip.length === 0 || option === undefined);
  return { reason, message, first: orByHand([...skip, ...others], adviceFor(reason)) };
}

function withoutWorkers(move: Repair, names: readonly string[]): AdvisedStep {
  return repairWithout(move, names, `Continue without ${someNames(names)}, which Ichor cannot read.`);
}

function unreadSecrets(move: Repair, draft: RepairDraft): Refusal | undefined {
  const { machines } = contextOf(draft.observation).observation;
  const { unread } = repairOf(draft);
  const node = machines.find(({ name }) => unread.has(name));
  if (node === undefined) return undefined;
  const retry = byHand(`Make ${node.name} reachable.`);
  const first: Refusal['first'] = node.role === 'worker' ? [withoutWorkers(move, [node.name]), retry] : [retry];
  return { reason: 'MachineUnknown', message: `${node.name}: ${unread.get(node.name)}`, first };
}

/** A refusal for drift that cannot be repaired. `message` already includes the advice. */
function unrepairable(message: string): Refusal {
  return { reason: 'RepairRefused', message, first: [byHand('')] };
}

function objection({ observation }: RepairDraft): Refusal | undefined {
  const found = secretObjection(contextOf(observation));
  return found && { reason: 'RepairRefused', message: found.problem, first: [byHand(found.advice)] };
}

function needsRetiredCa({ request }: Repair, { observation, onRetiredCa }: RepairDraft): Refusal | undefined {
  const names = observation.machines
    .filter((node) => onRetiredCa.includes(node.name) && isApproved(observation, node))
    .map(({ name }) => name);
  if (names.length === 0 || request.trustRetiredCa) return undefined;
  const description = `Only a retired Talos CA authenticates ${someNames(names)}. Anyone with its key could pose as such a node, so if that key leaked, reset the node instead.`;
  const option = { action: 'rerun' as const, description, args: ['--trust-retired-ca'] };
  return {
    reason: 'MachineUntrusted',
    message: `only a retired Talos CA authenticates ${names.join(', ')}`,
    first: [{ ...toRepair(description, { ...request, trustRetiredCa: true }), option }],
    advice: `Anyone with that CA's key could pose as such a node and receive the current keys. If the key leaked, reset the node. Otherwise ${CLAUSES.retiredCa.cli}. Nothing was changed.`,
  };
}
