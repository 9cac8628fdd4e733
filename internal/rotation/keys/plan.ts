import {
  isAtLeast,
  KEY_STAGES,
  KEY_STEPS,
  type KeyStage,
  type KeyStep,
  type KeyTarget,
  type OperationStage,
} from '../../../api/v1alpha1/index.ts';
import { cipherLabel, type EncryptionLayout, layoutDigest } from '../../../pkg/machineconfig/index.ts';
import type { Blocker } from '../decision.ts';
import { someNames } from '../names.ts';
import { ciphersOf } from './adopt.ts';
import { unreadyWorkloads } from './broken-workloads.ts';
import type { KeyContext } from './context.ts';
import { STEP_WORDS } from './effects.ts';
import { survivingPodsReady } from './gates.ts';
import { ignoredOptions } from './ignored-options.ts';
import { pruningWarning, rollbackWarning } from './key-files.ts';
import type { EncryptionPlan } from './observation.ts';
import { positionsOf } from './position.ts';
import { PLACEHOLDER, planEncryption, preflight } from './preflight.ts';
import { keyedResources, writerFor } from './resources.ts';
import { finalLayout, keysLost, layoutAt, needsPatch, POSITIONS } from './route.ts';
import { swapsSigner } from './signer.ts';
import { STEP_STAGES, unpublishedIssuer } from './steps.ts';
import { changesEncryption, changesSigner } from './targets.ts';
import { requestedTokensWarning, tokenWaitMs } from './tokens.ts';

/** A typical time from an apply until the new API server is verified. */
export const RESTART_MS = 15_000;

/** The secrets of a bundle that neither `rotate-ca` nor `rotate-key` replaces. */
export const NOT_ROTATED: readonly string[] = [
  'the Talos join token',
  'the Kubernetes bootstrap token',
  'the cluster secret',
];

/** What each stage of a key rotation does. */
const KEY_STAGE_SUMMARIES: Readonly<Record<Exclude<KeyStage, 'Done'>, string>> = {
  Pending: 'check the cluster, then create and store the new keys',
  Accepting: STEP_WORDS.Add,
  Issuing: STEP_WORDS.Promote,
  Rewriting: 'rewrite stored objects and wait for tokens, until nothing needs the old keys',
  Dropping: STEP_WORDS.Remove,
  Finalizing: 'verify every API server and update the bundle',
};

/** The stages that follow one, with what each does. */
export function keyStagesAfter(current: OperationStage): { readonly stage: KeyStage; readonly summary: string }[] {
  return KEY_STAGES.filter((stage) => stage !== 'Done')
    .filter((stage) => !isAtLeast(current, stage))
    .map((stage) => ({ stage, summary: KEY_STAGE_SUMMARIES[stage] }));
}

/** What a key rotation will do. It holds no key. */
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
  /** Without the rewrites and the wait for tokens. */
  readonly aboutMs: number;
  /** How long old tokens delay the rotation if no workload is restarted. */
  readonly tokenWaitMs: number;
  readonly warnings: readonly string[];
  readonly notRotated: readonly string[];
  readonly pointOfNoReturn: { readonly stage: KeyStage };
  readonly refusal?: Blocker;
}

/** Plans a rotation that has not started. */
export function planKeys(context: KeyContext): KeyPlan {
  const { observation, targets, spec, record, shared } = context;
  const refusal: Blocker | undefined = observation.record.known
    ? preflight(context)
    : { reason: 'RecordLost', message: observation.record.message };
  const canPlan = refusal === undefined && changesEncryption(targets);
  const encryption = canPlan ? (record?.encryption ?? planEncryption(context, PLACEHOLDER)) : undefined;
  const steps = KEY_STEPS.filter((step) => positionsOf({ encryption }).includes(step));
  const controlPlanes = observation.machines.map(({ name }) => name);
  const restarts = steps.filter((step) => changesConfig(context, encryption, step)).length * controlPlanes.length;
  const holders = observation.tokens?.known && spec.oldTokens !== 'Invalidate' ? observation.tokens.value.holders : [];
  const overlapMs = changesSigner(targets) ? (spec.tokenOverlapSeconds ?? 0) * 1_000 : 0;
  return {
    targets,
    controlPlanes,
    stages: KEY_STAGES.filter((name) => name !== 'Done').map((name) => ({
      name,
      summary: KEY_STAGE_SUMMARIES[name],
      steps: steps.filter((step) => STEP_STAGES[step] === name),
    })),
    ...(encryption && { encryption: encryptionOf(encryption, steps) }),
    ...(swapsSigner(context) && { swapsSigner: true }),
    apiServerRestarts: restarts,
    aboutMs: restarts * RESTART_MS,
    tokenWaitMs: overlapMs + Math.max(overlapMs, tokenWaitMs(holders, shared.settings)),
    warnings: [...clusterWarnings(context, encryption), ...tokenWarnings(context)].filter(
      (each) => typeof each === 'string',
    ),
    notRotated: NOT_ROTATED,
    pointOfNoReturn: { stage: 'Issuing' },
    ...(refusal && { refusal }),
  };
}

/** Following a KMS plugin's new key ID changes no config. */
function changesConfig(context: KeyContext, encryption: EncryptionPlan | undefined, step: KeyStep): boolean {
  if (swapsSigner(context)) return step === 'Promote';
  if (encryption === undefined || changesSigner(context.targets)) return true;
  const previous = encryption.route[POSITIONS.indexOf(step) - 1] ?? [];
  return layoutDigest(previous) !== layoutDigest(layoutAt(encryption.route, step));
}

function encryptionOf({ route }: EncryptionPlan, steps: readonly KeyStep[]): NonNullable<KeyPlan['encryption']> {
  const [before, final] = [layoutAt(route, 'Before'), finalLayout(route)];
  return {
    from: writerLabel(before),
    to: writerLabel(final),
    resources: keyedResources(final),
    removes: keysLost(before, final).map(cipherLabel),
    rewrites: steps.includes('PromoteFinalName') ? 2 : 1,
    needsPatch: needsPatch(final),
  };
}

/** A generated name is derived from the key, which does not exist yet. */
function writerLabel(layout: EncryptionLayout): string {
  const cipher = writerFor(layout, 'secrets');
  const isDraft = 'secret' in cipher && cipher.secret.equals(PLACEHOLDER);
  return isDraft ? cipherLabel(cipher).replace(/:key-[0-9a-f]{12}$/, ':key-<fingerprint>') : cipherLabel(cipher);
}

type Warning = string | false | undefined;

function clusterWarnings(context: KeyContext, encryption: EncryptionPlan | undefined): Warning[] {
  const { nodes, record, spec } = context;
  const unready = context.observation.kubernetes.unreadyControlPlanePods?.known
    ? survivingPodsReady(context)
    : undefined;
  const final = encryption === undefined ? [] : finalLayout(encryption.route);
  const before = encryption === undefined ? [] : layoutAt(encryption.route, 'Before');
  return [
    record && 'An earlier operation left keyrotation.yaml. This one continues with its keys and targets.',
    ...ignoredOptions(context, { before, final }),
    unready && `The rotation cannot finish until this is fixed: ${unready.message}.`,
    nodes.length === 1 &&
      `With one control plane, the Kubernetes API is unavailable during each restart${spec.purgeHistory ? ' and the defragmentation' : ''}.`,
    encryption &&
      encryption.origins.length > 1 &&
      'The control planes have different encryption keys. Each gets all of them first.',
    needsPatch(final) &&
      'A config generated from the bundle alone will not be able to read the stored objects. Ichor writes encryption-patch.yaml; add it to every control plane config that you generate.',
    needsPatch(before) &&
      layoutDigest(before) !== layoutDigest(final) &&
      'If a config patch sets the current keys, stop using it after the rotation. A config generated with it will not be able to read the stored objects.',
    ciphersOf(before).some(({ provider }) => provider === 'kms') &&
      'Keep the current KMS plugin and its key until the rotation is complete. Older etcd snapshots need that key, and Ichor cannot save it.',
    ciphersOf(final).some(({ provider }) => provider === 'aesgcm') &&
      'An aesgcm key is safe for about 200,000 writes. Rotate it on a schedule.',
    !swapsSigner(context) && rollbackWarning(context, final),
    pruningWarning(context),
    'Do not apply generated machine configs, add control planes or upgrade until the rotation is complete.',
  ];
}

function tokenWarnings(context: KeyContext): Warning[] {
  const { tokens } = context.observation;
  if (tokens === undefined) return [];
  const secrets = tokens.known ? tokens.value.secrets : [];
  const unready = unreadyWorkloads(context, tokens.known ? tokens.value.holders : []).map(({ owner }) => owner);
  const issuer = unpublishedIssuer(context);
  const invalidates = context.spec.oldTokens === 'Invalidate';
  return [
    swapsSigner(context) &&
      `Talos before 1.14 holds one service-account key, so there is an outage. Pods get 401 from the API from the start of Issuing until they are restarted: about ${(context.nodes.length * RESTART_MS) / 1_000} s for the API servers, plus the time to restart the workloads. On a test cluster with three control planes and six workloads, pods had no access for about 35 s.`,
    !tokens.known && `Cannot estimate the wait for tokens: ${tokens.message}`,
    invalidates && 'Pods that are not restarted get 401 from the API until their kubelet renews their token.',
    context.shared.settings.tokenWaitLimitMs !== undefined &&
      '--settle cuts the wait for tokens short. On a real cluster, pods that are not restarted get 401 until their token is renewed.',
    unready.length > 0 &&
      `These workloads have no ready pod. If that lasts, Ichor does not restart them or wait for their tokens: ${someNames(unready, 20)}.`,
    secrets.length > 0 &&
      `These token Secrets ${invalidates ? 'will stop working' : 'must be recreated during Rewriting'}: ${someNames(secrets)}.`,
    issuer &&
      `Tokens name the external issuer ${issuer}. The rotation waits after Accepting, so that you can publish the new JWKS there.`,
    context.record === undefined &&
      context.nodes.some(({ keys }) => keys.value.serviceAccount?.accepted.length) &&
      'The control planes accept other service-account keys too. Those stay valid.',
    !invalidates &&
      context.nodes.some(({ keys: { value } }) => value.server.known && value.server.value.staleTokens > 0) &&
      'Some clients do not reload their tokens (serviceaccount_stale_tokens_total is above 0). If they still run, they will block the rotation in Rewriting.',
    !swapsSigner(context) && requestedTokensWarning(context),
    `Tokens that were copied out of the cluster stop working in ${swapsSigner(context) ? 'Issuing' : 'Dropping'}.`,
  ];
}
