import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type KubeClient, listBootstrapTokens, readRootCaPolicy } from '../../../pkg/kube/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { bootstrapTokenId, joinFingerprints } from '../../../pkg/pki/index.ts';
import type { KubernetesObservation } from '../../rotation/observation.ts';
import { planesWithOldKeys } from '../../rotation/repair/leftovers.ts';
import type { RepairObservation } from '../../rotation/repair/model.ts';
import type { DocumentStore } from '../../store/index.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { readCurrentKeys, readCurrentLayout, readReplacedKeys } from '../../store/retired-keys.ts';
import { viaAny } from '../observe/kubernetes.ts';
import type { Observed, ObserveInput } from '../observe/observe.ts';
import { readRootCaBundle } from '../observe/root-ca.ts';
import type { SecretDriftReport } from '../observe/secret-drift.ts';
import { observeKeyNames } from './key-names.ts';

/** What a restored etcd snapshot may have brought back. */
export type Leftovers = Pick<RepairObservation, 'oldTokenIds' | 'withOldKeys' | 'keyNames'> &
  Pick<KubernetesObservation, 'rootCaBundle'>;

/** Looks for old secrets in Kubernetes, and for retired or misnamed encryption keys on the control planes. */
export async function observeLeftovers(
  input: ObserveInput,
  { observation, state: { bundle } }: Observed,
  { report, operations }: { readonly report: SecretDriftReport; readonly operations: readonly TalosOperation[] },
): Promise<Leftovers> {
  const { session } = input;
  const { store } = input.ports;
  const withRetired = await withOldKeysOf(store, bundle, report.ciphers);
  const keyNames =
    withRetired.length > 0 ? undefined : await observeKeyNames(input, bundle, observation.machines, report);
  const keys = { withOldKeys: keyNames?.withOtherNames ?? withRetired, keyNames };
  const { authentication } = observation.kubernetes;
  // While no API server answers, each further read would only wait for its timeout.
  if (authentication?.known !== true) return { ...keys, oldTokenIds: authentication };
  const ask = observation.machines.filter(({ role }) => role === 'controlplane');
  const retired = [
    ...(await readLeaks(store)).map(({ fingerprint }) => fingerprint),
    ...operations.flatMap(
      ({ status }) => (status.stage === 'Done' && status.joinRotation?.secrets.map(({ old }) => old)) || [],
    ),
  ];
  // Leave out an old bootstrap token that is still in a control plane's config. It is reported as that node's drift.
  const inUse = report.drift.filter(({ machine }) => ask.some(({ name }) => name === machine));
  const kept = [bootstrapTokenId(bundle.bootstrapToken), ...inUse.flatMap((each) => each.bootstrapTokenId ?? [])];
  const [oldTokenIds, policy] = await Promise.all([
    viaAny({ session, ask }, async (client) => (await oldTokens(client, retired)).filter((id) => !kept.includes(id))),
    viaAny({ session, ask }, readRootCaPolicy),
  ]);
  if (!policy.known || policy.value === 'absent' || policy.value === 'unsupported') return { ...keys, oldTokenIds };
  const rootCaBundle = await viaAny({ session, ask }, readRootCaBundle);
  return { ...keys, oldTokenIds, rootCaBundle };
}

/** The IDs of the bootstrap tokens that a rotation replaced or Talos created. Users must delete their own tokens. */
async function oldTokens(client: KubeClient, retired: readonly string[]): Promise<string[]> {
  return (await listBootstrapTokens(client))
    .filter(
      ({ token, isFromTalos }) =>
        isFromTalos || retired.includes(joinFingerprints({ bootstrapToken: token })['bootstrap-token'] ?? ''),
    )
    .map(({ token }) => bootstrapTokenId(token));
}

async function withOldKeysOf(
  store: DocumentStore,
  bundle: SecretsBundle,
  nodes: SecretDriftReport['ciphers'],
): Promise<string[]> {
  const ciphers = (await readCurrentLayout(store, bundle)).flatMap((rule) => rule.ciphers);
  const current = ciphers.filter(({ provider }) => provider !== 'identity').map(cipherFingerprint);
  const isCurrent = (keys: readonly string[]): boolean =>
    keys[0] === current[0] && keys.every((key) => current.includes(key));
  if ([...nodes.values()].every(isCurrent)) return [];
  const retired = (await readReplacedKeys(store)).map(cipherFingerprint);
  const stored = (await readCurrentKeys(store, bundle)).map(cipherFingerprint);
  return planesWithOldKeys({ nodes, current, retired, stored });
}
