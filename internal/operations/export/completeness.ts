import { isAtLeast, isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { isPreSecretboxKey } from '../../rotation/keys/contract.ts';
import { TALOS_KEY_NAME } from '../../rotation/keys/key-name.ts';
import { ENCRYPTION_PATCH_DOCUMENT, JOIN_RECORD_DOCUMENT } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { RETIRED_KEYS_DOCUMENT } from '../../store/retired-keys.ts';

/** The warnings for an export to a tool that generates machine configs from the bundle. */
export async function warningsForTool(store: ClusterStore): Promise<string[]> {
  return [...(await rotationWarnings(store)), ...(await omissionWarnings(store))];
}

/** Warnings about the data that an export in another tool's format leaves out. */
export async function omissionWarnings(store: ClusterStore): Promise<string[]> {
  const documents = await store.listDocuments();
  return [
    ...(documents.includes(ENCRYPTION_PATCH_DOCUMENT)
      ? [
          `this format omits ${ENCRYPTION_PATCH_DOCUMENT}. A control plane config generated without that patch cannot read the cluster's Secrets.`,
        ]
      : []),
    ...(documents.includes(RETIRED_KEYS_DOCUMENT)
      ? [
          'this format omits the retired keys, which earlier etcd backups need. Keep an export in the default format too.',
        ]
      : []),
  ];
}

const IMPORTED =
  'this cluster was imported in the middle of a rotation. Pass every config from this export through ichor operation join-config.';

async function rotationWarnings(store: ClusterStore): Promise<string[]> {
  const { operation, isUnsaved, isAccepted } = await pendingRotation(store);
  if (operation === undefined && !isUnsaved) return (await store.readState()).lost ? [IMPORTED] : [];
  const name = operation === undefined ? 'a rotation' : `the rotation ${operation.metadata.name}`;
  return [
    isAccepted
      ? `${name} is in progress, and this export has the secrets from before it. Apply no config from it, and export again when the rotation has completed.`
      : `${name} is in progress. This export has its new secrets, but apply no config before it has completed.`,
  ];
}

/** Warns that a rotation is in progress, because an export of a cluster directory omits the rotation record. */
export async function pendingNotes(store: ClusterStore): Promise<string[]> {
  const { operation, isUnsaved } = await pendingRotation(store).catch(() => ({
    operation: undefined,
    isUnsaved: true,
  }));
  if (operation === undefined && !isUnsaved) return [];
  const lacks = isUnsaved ? ', and the export lacks its new secrets' : '';
  return [`a rotation is in progress${lacks}. Export again after it completes`];
}

/** How far a rotation has moved the nodes away from the bundle. */
export interface PendingRotation {
  readonly operation: TalosOperation | undefined;
  /** Whether a rotation record, even a missing or damaged one, may hold a new secret that the bundle lacks. */
  readonly isUnsaved: boolean;
  /** Every node still accepts the bundle's secrets. */
  readonly isAccepted: boolean;
}

/** Determines the progress of a pending rotation from the store, without contacting a node. */
export async function pendingRotation(store: ClusterStore): Promise<PendingRotation> {
  const { underWay: active, records, missing } = await readKnowledge(store);
  const unsaved = [...records.filter(({ isSaved }) => !isSaved).map(({ name }) => name), ...missing];
  const hasJoinSecrets = unsaved.includes(JOIN_RECORD_DOCUMENT);
  const operation = active && !isRepair(active.spec) && !keepsKey(active.spec) ? active : undefined;
  const stage = operation?.status.stage;
  return {
    operation,
    isUnsaved: unsaved.length > 0,
    // Nodes accept the old secrets until Issuing, except join secrets, where old and new are never both valid. Without
    // an operation the stage is unknown, so assume that the old secrets are rejected.
    isAccepted: stage === 'Pending' || (stage !== undefined && !isAtLeast(stage, 'Issuing') && !hasJoinSecrets),
  };
}

/**
 * Notes on the key files that an export should include but the store has lost. Completed operations show which files
 * existed. A deleted cluster has no operations left, so every absent file is reported.
 */
export async function missingKeyNotes(store: ClusterStore, isDeleted: boolean): Promise<string[]> {
  const documents = await store.listDocuments();
  const changes = (isDeleted ? [] : await store.listOperations())
    .flatMap(({ status }) => status.keyRotation?.history ?? [])
    .filter(({ state }) => state === 'Completed')
    .sort((a, b) => b.startedAt.localeCompare(a.startedAt));
  const [last] = changes;
  const hasRetired = changes.some(
    ({ from, to }) => from?.provider.match(/^(secretbox|aes)/) && from.fingerprint !== to.fingerprint,
  );
  const hasPatch =
    last !== undefined &&
    !isPreSecretboxKey(last.to) &&
    `${last.to.provider}:${last.to.name}` !== `secretbox:${TALOS_KEY_NAME}`;
  const missing = [
    (isDeleted || hasRetired) && !documents.includes(RETIRED_KEYS_DOCUMENT) && 'retired keys',
    (isDeleted || hasPatch) && !documents.includes(ENCRYPTION_PATCH_DOCUMENT) && 'encryption patch',
  ].filter((each) => each !== false);
  if (missing.length === 0) return [];
  const advice = isDeleted ? 'If the cluster had any, only' : 'The cluster had some, so only';
  return [`the export has no ${missing.join(' and no ')}. ${advice} an earlier export has them: keep it`];
}

/** The warning for an export of an outdated bundle. */
export function outdatedWarning(why: string): string {
  return `this export is outdated: ${why}. Keep it only for the keys of earlier backups, and generate no config from it.`;
}
