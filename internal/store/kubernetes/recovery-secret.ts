import { hash } from 'node:crypto';
import { joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { StoreError } from '../error.ts';
import { backupFingerprint } from './clusters.ts';
import type { SecretObject } from './file-secrets.ts';
import { labelsFor, type ObjectName, objectsOf, SECRET } from './objects.ts';

/** Digests of the bundles that rotations have replaced, newest first. */
const REPLACED_ANNOTATION = 'ichor.maesh.dev/replaced-bundles';
const REMEMBERED = 1_000;

/** One update of the bundle Secret. */
export interface KeyUpdate {
  /** All key material after the update, in base64. */
  readonly data: Readonly<Record<string, string>>;
  readonly bundle: SecretsBundle;
  /** The bundle before the update, if the update replaces it. */
  readonly replaces: SecretsBundle | undefined;
}

/**
 * The Secret `CLUSTER.recovery`. A GitOps tool or a person may revert or delete the bundle Secret, so that must not hold
 * the only copy of a new key. `where` names the bundle Secret. Errors: `conflict` if it holds a replaced bundle.
 */
export interface RecoverySecret {
  /** Call before the update. */
  keep(where: string, update: KeyUpdate): Promise<void>;
  refuseReplaced(where: string, bundle: SecretsBundle): Promise<void>;
}

export function recoverySecret(client: KubeClient, cluster: ObjectName): RecoverySecret {
  const secrets = objectsOf<SecretObject>(client, SECRET, cluster.namespace);
  const name = `${cluster.name}.recovery`;

  function refuse(where: string, bundle: SecretsBundle, present: SecretObject | undefined): void {
    if (!digestsOf(bundle).some((digest) => replacedIn(present).includes(digest))) return;
    throw new StoreError(
      'conflict',
      where,
      `holds a bundle that a rotation has replaced. Stop whatever syncs this Secret, and restore it from the Secret ${name}. ` +
        `If the nodes do use this older bundle, copy ${name} elsewhere and delete it`,
    );
  }

  return {
    refuseReplaced: async (where, bundle) => refuse(where, bundle, await secrets.get(name)),
    async keep(where, { data, bundle, replaces }) {
      const present = await secrets.get(name);
      if (replaces === undefined) refuse(where, bundle, present);
      const replaced = new Set([...(replaces ? [digestOf(replaces)] : []), ...replacedIn(present)]);
      // A rotation may return to an earlier supplied key.
      for (const digest of digestsOf(bundle)) replaced.delete(digest);
      const metadata = {
        labels: labelsFor(cluster.name, 'recovery'),
        annotations: { [REPLACED_ANNOTATION]: [...replaced].slice(0, REMEMBERED).join() },
      };
      const cleared = Object.fromEntries(Object.keys(present?.data ?? {}).map((key) => [key, null]));
      if (present) await secrets.patch(present, { metadata, data: { ...cleared, ...data } });
      else await secrets.create(name, { metadata, data });
    },
  };
}

function replacedIn(secret: SecretObject | undefined): string[] {
  return secret?.metadata.annotations?.[REPLACED_ANNOTATION]?.match(/\w+/g) ?? [];
}

function digestOf(bundle: SecretsBundle): string {
  return hash('sha256', backupFingerprint(bundle) + JSON.stringify(joinFingerprints(joinSecretsOf(bundle)))).slice(
    0,
    16,
  );
}

/** Earlier versions stored digests that leave out the join secrets. */
function digestsOf(bundle: SecretsBundle): string[] {
  return [digestOf(bundle), backupFingerprint(bundle).slice(0, 16)];
}
