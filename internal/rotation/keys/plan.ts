import { KEY_STAGES, KEY_STEPS, type KeyStage, type KeyStep, type KeyTarget } from '../../../api/v1alpha1/index.ts';
import { cipherLabel, type EncryptionLayout, layoutDigest } from '../../../pkg/machineconfig/index.ts';
import type { Blocker } from '../decision.ts';
import type { Note } from '../notes.ts';
import { stageSummary } from '../summaries.ts';
import type { KeyContext } from './context.ts';
import type { EncryptionPlan } from './observation.ts';
import { keyNotes } from './plan-notes.ts';
import { plannedTokenWait } from './plan-tokens.ts';
import { positionsOf } from './position.ts';
import { PLACEHOLDER, planEncryption, preflight } from './preflight.ts';
import { keyedResources, writerFor } from './resources.ts';
import { finalLayout, keysLost, layoutAt, needsPatch, POSITIONS } from './route.ts';
import { swapsSigner } from './signer.ts';
import { STEP_STAGES } from './steps.ts';
import { changesEncryption, changesSigner } from './targets.ts';

/** A typical time from an apply until the new API server is verified. */
export const RESTART_MS = 15_000;

/** The secrets of a bundle that neither `rotate-ca` nor `rotate-key` replaces. */
export const NOT_ROTATED: readonly string[] = [
  'the Talos join token',
  'the Kubernetes bootstrap token',
  'the cluster secret',
];

/**
 * The part of a plan that covers the keys. Its fields are the JSON output of `rotate-key`. It holds no key material.
 */
export interface KeyPlan {
  readonly targets: readonly KeyTarget[];
  readonly controlPlanes: readonly string[];
  readonly stages: readonly { readonly name: KeyStage; readonly summary: string; readonly steps: readonly KeyStep[] }[];
  readonly encryption?: {
    readonly from: string;
    readonly to: string;
    readonly resources: readonly string[];
    readonly removes: readonly string[];
    readonly rewrites: number;
    readonly needsPatch: boolean;
  };
  /** Set if the new service-account key replaces the old one without an overlap. */
  readonly swapsSigner?: true;
  readonly apiServerRestarts: number;
  /** The estimated duration, without waiting for tokens to be renewed. */
  readonly aboutMs: number;
  /** About how much a rotation that scans etcd transfers, with its plan. */
  readonly transferBytes?: number;
  /** How long old tokens delay the rotation, given the workloads that it restarts. */
  readonly tokenWaitMs: number;
  readonly notes: readonly Note[];
  readonly notRotated: readonly string[];
  readonly pointOfNoReturn: { readonly stage: KeyStage };
  readonly refusal?: Blocker;
}

/** Plans a rotation that has not started. */
export function planKeys(context: KeyContext): KeyPlan {
  const { observation, targets, record } = context;
  const refusal: Blocker | undefined = observation.record.known
    ? preflight(context)
    : { reason: 'RecordLost', message: observation.record.message };
  const canPlan = refusal === undefined && changesEncryption(targets);
  const encryption = canPlan ? (record?.encryption ?? planEncryption(context, PLACEHOLDER)) : undefined;
  const steps = KEY_STEPS.filter((step) => positionsOf({ encryption }).includes(step));
  const controlPlanes = observation.machines.map(({ name }) => name);
  const restarts = steps.filter((step) => changesConfig(context, encryption, step)).length * controlPlanes.length;
  return {
    targets,
    controlPlanes,
    stages: KEY_STAGES.filter((name) => name !== 'Done').map((name) => ({
      name,
      summary: stageSummary(observation.operation.spec, name),
      steps: steps.filter((step) => STEP_STAGES[step] === name),
    })),
    ...(encryption && { encryption: encryptionOf(context, encryption, steps) }),
    ...(swapsSigner(context) && { swapsSigner: true }),
    apiServerRestarts: restarts,
    aboutMs: restarts * RESTART_MS,
    tokenWaitMs: plannedTokenWait(context).ms,
    notes: keyNotes(context, encryption),
    notRotated: NOT_ROTATED,
    pointOfNoReturn: { stage: 'Issuing' },
    ...(refusal && { refusal }),
  };
}

/** Whether the rotation changes any config. Rewriting objects for a KMS plugin's new key ID does not. */
function changesConfig(context: KeyContext, encryption: EncryptionPlan | undefined, step: KeyStep): boolean {
  if (swapsSigner(context)) return step === 'Promote';
  if (encryption === undefined || changesSigner(context.targets)) return true;
  const previous = encryption.route[POSITIONS.indexOf(step) - 1] ?? [];
  return layoutDigest(previous) !== layoutDigest(layoutAt(encryption.route, step));
}

function encryptionOf(
  { observation }: KeyContext,
  { route }: EncryptionPlan,
  steps: readonly KeyStep[],
): NonNullable<KeyPlan['encryption']> {
  const [before, final] = [layoutAt(route, 'Before'), finalLayout(route)];
  return {
    from: writerLabel(before),
    to: writerLabel(final),
    resources: keyedResources(final),
    removes: keysLost(before, final).map(cipherLabel),
    rewrites: steps.includes('PromoteFinalName') ? 2 : 1,
    needsPatch: needsPatch(final, observation.hasAescbc),
  };
}

/**
 * The plan's label for the key that encrypts Secrets. A generated name is shown as `key-<fingerprint>`, because it is
 * derived from a key that does not exist yet.
 */
function writerLabel(layout: EncryptionLayout): string {
  const cipher = writerFor(layout, 'secrets');
  const isDraft = 'secret' in cipher && cipher.secret.equals(PLACEHOLDER);
  return isDraft ? cipherLabel(cipher).replace(/:key-[0-9a-f]{12}$/, ':key-<fingerprint>') : cipherLabel(cipher);
}
