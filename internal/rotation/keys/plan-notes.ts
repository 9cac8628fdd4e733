import { restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { controlPlanePodsReady } from '../gates/control-plane-pods-ready.ts';
import { someNames } from '../names.ts';
import { blocking, type Note, notes } from '../notes.ts';
import { workloadNames } from '../workloads/names.ts';
import { restartsApplications } from '../workloads/verdict.ts';
import { ciphersOf } from './adopt.ts';
import { unreadyWorkloads } from './broken-workloads.ts';
import type { KeyContext } from './context.ts';
import { exportNotes } from './export-wait.ts';
import { generatorNotes } from './generator-advice.ts';
import { ignoredOptions } from './ignored-options.ts';
import { pruningWarning, rollbackWarning } from './key-files.ts';
import type { EncryptionPlan } from './observation.ts';
import { finalLayout, layoutAt, needsPatch } from './route.ts';
import { swapsSigner } from './signer.ts';
import { unpublishedIssuer } from './steps.ts';

/** What a plan says about the two keys. */
export function keyNotes(context: KeyContext, encryption: EncryptionPlan | undefined): Note[] {
  const { nodes, record, spec, observation } = context;
  const unready = observation.kubernetes.unreadyControlPlanePods?.known
    ? controlPlanePodsReady(context.shared)
    : undefined;
  const final = encryption === undefined ? [] : finalLayout(encryption.route);
  const before = encryption === undefined ? [] : layoutAt(encryption.route, 'Before');
  return [
    ...notes(
      'risk',
      unready &&
        !observation.isBehind &&
        blocking(`The rotation cannot finish until this is fixed: ${unready.message}.`),
      ciphersOf(before).some(({ provider }) => provider === 'kms') &&
        'Keep the current KMS plugin and its key until the rotation is complete. Older etcd snapshots need that key, and Ichor cannot save it.',
    ),
    ...exportNotes(context, encryption),
    ...generatorNotes({ before, final, needsPatch: needsPatch(final, observation.hasAescbc) }),
    ...notes(
      'check',
      record && 'An earlier operation left keyrotation.yaml. This one continues with its keys and targets.',
      ...ignoredOptions(context, { before, final }),
      encryption &&
        encryption.origins.length > 1 &&
        'The control planes have different encryption keys. Each gets all of them first.',
      ciphersOf(final).some(({ provider }) => provider === 'aesgcm') &&
        'An aesgcm key is safe for about 200,000 writes. Rotate it on a schedule.',
      !swapsSigner(context) && rollbackWarning(context, final),
      pruningWarning(context),
    ),
    ...notes(
      'interruption',
      nodes.length === 1 && spec.purgeHistory && 'The Kubernetes API is unavailable while etcd is defragmented.',
    ),
    ...tokenNotes(context),
  ];
}

function tokenNotes(context: KeyContext): Note[] {
  const { tokens, operation } = context.observation;
  if (tokens === undefined) return [];
  const { secrets = [], holders = [] } = tokens.known ? tokens.value : {};
  const unready = unreadyWorkloads(context, holders).map(({ owner }) => owner);
  const issuer = unpublishedIssuer(context);
  const [invalidates, swaps] = [context.spec.oldTokens === 'Invalidate', swapsSigner(context)];
  const policy = restartPolicyOf(operation.spec);
  const ownSigners = [context.observation.bundleSigner, ...(context.observation.store.strays ?? [])];
  return [
    ...notes(
      'risk',
      swaps &&
        'Talos before 1.14 holds one service-account key, so there is an outage. Pods get 401 from the API from the start of Issuing until every API server and then their workload has restarted.',
      secrets.length > 0 &&
        (invalidates
          ? `These token Secrets will stop working: ${someNames(secrets)}.`
          : blocking(
              `The rotation will block in Rewriting until you recreate these token Secrets: ${someNames(secrets)}.`,
              'To let them stop working instead, use --old-tokens invalidate.',
            )),
      !swaps &&
        (policy === 'Never' || policy === 'Wait') &&
        'No workload is restarted: restart your CNI during Rewriting, or pods may fail to start for hours.',
    ),
    ...notes(
      'check',
      !tokens.known && `Cannot estimate the wait for tokens: ${tokens.message}`,
      unready.length > 0 &&
        `These workloads have no ready pod. If that lasts, Ichor does not restart them${policy === 'Needed' ? '' : ' or wait for their tokens'}: ${workloadNames(unready)}.`,
      issuer &&
        `Tokens name the external issuer ${issuer}. The rotation waits after Accepting${swaps ? '. Verifiers reject new tokens from Issuing until you' : ', so that you can'} publish the new JWKS there.`,
      context.record === undefined &&
        context.nodes.some(({ keys }) =>
          keys.value.serviceAccount?.accepted.some((key) => !ownSigners.includes(key)),
        ) &&
        'The control planes accept other service-account keys too. Those stay valid.',
    ),
    ...notes(
      'lockout',
      `Service-account tokens that were copied out of the cluster stop working in ${swaps ? 'Issuing' : 'Dropping'}.`,
      !swaps &&
        !restartsApplications(policy) && [
          'So do the tokens that a workload requests itself, as Calico, Istio and Vault clients do, unless it is restarted.',
          'Leave out --restart-policy, or use --wait-for-clients.',
        ],
    ),
    ...notes(
      'background',
      !invalidates &&
        policy === 'Needed' &&
        'A workload that is seen to reread its token is not restarted for the service-account key. Ichor waits up to 13 minutes to see that.',
      invalidates && 'Pods that are not restarted get 401 from the API until their kubelet renews their token.',
      !swaps &&
        restartsApplications(policy) && [
          'Tokens that a workload requests itself, as Calico, Istio and Vault clients do, stop working in Dropping unless the restart renews them.',
          'Only --wait-for-clients waits for them.',
        ],
    ),
  ];
}
