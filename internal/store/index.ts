// The public exports of this package.
export type { ClusterAccess } from './access.ts';
export { type EmbeddedStore, type EmbeddedStoreOptions, openEmbeddedStore } from './directory/directory-store.ts';
export { keepOutOfGit } from './directory/git-guard.ts';
export type { HeldLock, LockOwner } from './directory/lock.ts';
export { isOperationName } from './directory/operation-files.ts';
export { createProcesses, type Liveness, type Processes, type ProcessIdentity } from './directory/process-identity.ts';
export {
  checkCondition,
  checkDocumentName,
  type DocumentStore,
  documentsIn,
  ENCRYPTION_PATCH_DOCUMENT,
  isDocumentName,
  JOIN_RECORD_DOCUMENT,
  KEY_RECORD_DOCUMENT,
  RECORD_DOCUMENTS,
} from './documents.ts';
export { fromFileSystem, StaleOperationError, StoreError, type StoreErrorKind, type WriteOutcome } from './error.ts';
// The next line's exports are internal, for tests and the simulator.
export { createNodeFileSystem, type FileFacts, type StoreFileSystem } from './files/file-system.ts';
export {
  bundleNames,
  credentialPath,
  findBundle,
  isStoreName,
  ORIGIN_NAME,
  RENDERED_DIRECTORY,
} from './files/layout.ts';
export { currentCas, knownCas } from './known-cas.ts';
export { readRepairRecord, writeRepairRecord } from './repair-record.ts';
export type {
  AuditEntry,
  ClusterState,
  ClusterStore,
  CredentialName,
  NewOperation,
  OperationChange,
  RejectedOperation,
} from './store.ts';
