import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  parseRotationRecord,
  type RotationRecord,
  type SecretsBundle,
  writeRotationRecord,
} from '../../../pkg/bundle/index.ts';
import { createIdentities, type EngineStore } from '../../engine/index.ts';
import { rehearseStart } from '../../engine/rehearsal.ts';
import type { Settings } from '../../rotation/context.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { checkCondition } from '../../store/documents.ts';
import { saveSourceBundle } from '../../store/source-bundle.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** Starts an operation against a scratch copy of the store, and returns what would block it. Changes nothing. */
export async function blockerOfStart(
  { store, view: { session }, clock }: ClusterContext,
  { operation, source, settings }: { operation: TalosOperation; source: SecretsBundle | undefined; settings: Settings },
): Promise<Blocker | undefined> {
  const scratch = scratchStore(store);
  if (source !== undefined) await saveSourceBundle(scratch, source);
  try {
    return await rehearseStart({ store: scratch, session, clock, operation, settings });
  } finally {
    // Reset the session to the real store's credentials, so that it stops trusting the rehearsal's throwaway Talos CA.
    session.use(await createIdentities(clock).talos(await store.readState(), false));
  }
}

/** Reads from `real`, and keeps every write in memory. */
export function scratchStore(real: EngineStore): EngineStore {
  const documents = new Map<string, string | undefined>();
  let record: RotationRecord | undefined;
  const readDocument = async (name: string): Promise<string | undefined> =>
    documents.has(name) ? documents.get(name) : real.readDocument(name);
  const notInPending = async (): Promise<never> => {
    throw new TypeError('a start does not replace or remove a secret');
  };
  return {
    ...(real.directory !== undefined && { directory: real.directory }),
    ...(real.access && { access: real.access.bind(real) }),
    ...(real.isInside && { isInside: real.isInside.bind(real) }),
    ...(real.policies && { policies: real.policies.bind(real) }),
    ...(real.readArchive && { readArchive: real.readArchive.bind(real) }),
    endpoints: () => real.endpoints(),
    readOperation: (name) => real.readOperation(name),
    listOperations: () => real.listOperations(),
    readState: async () => ({ ...(await real.readState()), ...(record && { record }) }),
    async writeRecord(next) {
      record = parseRotationRecord(writeRotationRecord(next), 'rotation.yaml', (await real.readState()).bundle);
    },
    readDocument,
    async writeDocument(name, text, condition) {
      checkCondition(name, await readDocument(name), text, condition);
      documents.set(name, text);
    },
    async removeDocument(name) {
      documents.set(name, undefined);
    },
    async listDocuments() {
      const names = new Set([...(await real.listDocuments()), ...documents.keys()]);
      return [...names].filter((name) => !documents.has(name) || documents.get(name) !== undefined).sort();
    },
    updateOperation: async (operation, { status = operation.status, finalizers = operation.metadata.finalizers }) => ({
      ...operation,
      metadata: { ...operation.metadata, finalizers: [...finalizers] },
      status,
    }),
    appendAudit: async () => undefined,
    checkLock: async () => undefined,
    removeRecord: notInPending,
    replaceBundle: notInPending,
    settlePrevious: notInPending,
  };
}
