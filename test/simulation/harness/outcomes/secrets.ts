import { CA_TARGETS, isCaTarget, type Target } from '../../../../api/v1alpha1/index.ts';
import { storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { joinOf } from '../../../../internal/simulator/join.ts';
import { once } from '../../../../internal/simulator/kube/shared.ts';
import { viewOf } from '../../../../internal/simulator/machine.ts';
import { materialOf, prints } from '../../../../internal/simulator/material.ts';
import { caOf, joinSecretsOf, type SecretsBundle } from '../../../../pkg/bundle/index.ts';
import { type JoinSecrets, parseCertificates, parseServiceAccountKey } from '../../../../pkg/pki/index.ts';
import type { SimStore } from '../../ports/store.ts';
import { THIRD_CA } from '../../ports/third-ca.ts';

// A CA and a service-account key are identified by their fingerprint, and every other secret by its value.

/** The values of one secret in a machine config: the one that it signs or encrypts with, and all that it accepts. */
export interface Held {
  readonly uses: string | undefined;
  readonly accepts: readonly string[];
}

function held(uses: string | undefined, others: readonly string[] = []): Held {
  return { uses, accepts: [...new Set(uses === undefined ? others : [uses, ...others])] };
}

function joinValues({ talosToken, bootstrapToken, clusterIdentity }: JoinSecrets): (string | undefined)[] {
  return [talosToken, bootstrapToken, clusterIdentity?.secret].map((each) => each?.expose());
}

/** The nine secrets in a machine config. */
export const heldBy = once((config): Readonly<Record<Target, Held>> => {
  const view = viewOf(config, 'a node');
  const { talos, kubernetes, kubelet, aggregator, etcd } = materialOf(view, 14);
  const keys = storageKeysOf(config).flatMap(({ provider, secret }) => (provider === 'kms' ? [] : secret));
  const [talosToken, bootstrapToken, identity] = joinValues(joinOf(config).secrets);
  return {
    talos: held(talos.issuing?.fingerprint, prints(talos.accepted)),
    kubernetes: held(
      kubernetes?.issuing.fingerprint,
      prints(kubelet).filter((ca) => ca !== THIRD_CA.fingerprint),
    ),
    etcd: held(etcd?.signer, prints(etcd?.bundle ?? [])),
    'kubernetes-aggregator': held(aggregator?.issuing.fingerprint, prints(aggregator?.accepted ?? [])),
    'etcd-encryption': held(keys[0], keys),
    'service-account': held(view.serviceAccount?.issuer, view.serviceAccount?.accepted),
    'talos-token': held(talosToken),
    'bootstrap-token': held(bootstrapToken),
    'cluster-identity': held(identity),
  };
});

const bundles = new WeakMap<SecretsBundle, Readonly<Partial<Record<Target, string>>>>();

/** One secret of a bundle. */
export function inBundle(bundle: SecretsBundle, target: Target): string {
  const secrets = bundles.get(bundle) ?? secretsOf(bundle);
  bundles.set(bundle, secrets);
  return secrets[target] ?? '';
}

function secretsOf(bundle: SecretsBundle): Partial<Record<Target, string>> {
  const [talosToken, bootstrapToken, identity] = joinValues(joinSecretsOf(bundle));
  return {
    ...Object.fromEntries(CA_TARGETS.map((ca) => [ca, caOf(bundle, ca).certificate.fingerprint])),
    'etcd-encryption': bundle.secretboxEncryptionSecret?.expose(),
    'service-account': bundle.serviceAccount.fingerprint,
    'talos-token': talosToken,
    'bootstrap-token': bootstrapToken,
    'cluster-identity': identity,
  };
}

/** The fingerprints of the private keys in a document. */
const keysIn = once((text): string[] => {
  const cas = [...text.matchAll(/crt: (\S+)\s+key: \S+\n/g)].flatMap(([, crt = '']) =>
    prints(parseCertificates(atob(crt))),
  );
  const signer = /service-account:\s+key: (\S+)\n/.exec(text)?.[1];
  return signer === undefined ? cas : [...cas, parseServiceAccountKey(atob(signer)).fingerprint];
});

/** Appends the base64-decoded `plan` field to a stored document, so that the secrets in it can be searched for. */
const withPlan = once((text): string => `${text}\n${atob(/plan: (\S+)\n/.exec(text)?.[1] ?? '')}`);

/** Whether the store has the secret itself. A document that only lists its fingerprint does not count. */
export function isStored({ document, previous, record, texts }: SimStore, target: Target, secret: string): boolean {
  if ([document.bundle, previous].some((bundle) => bundle && inBundle(bundle, target) === secret)) return true;
  const contentsOf = isCaTarget(target) || target === 'service-account' ? keysIn : withPlan;
  return [record ?? '', ...texts.values()].some((text) => contentsOf(text).includes(secret));
}
