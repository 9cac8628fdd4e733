import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import type { BundleReplacements } from '../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import { joinFingerprints } from '../../pkg/pki/index.ts';
import type { Values } from '../rotation/history/changes.ts';
import { type Progress, progressOf } from '../rotation/history/stranded.ts';
import { writerFor } from '../rotation/keys/resources.ts';
import { finalLayout } from '../rotation/keys/route.ts';
import { type HistoryStore, readChanges } from './changes.ts';
import { readKeyRecord } from './key-record.ts';
import { type Knowledge, readKnowledge } from './knowledge.ts';

/** A rotation that has records but no operation, as in a directory that was imported from an export. */
export interface StrandedRotation extends Progress {
  /** The fingerprints of its new secrets. */
  readonly pending: Values;
}

/** Reads how far the rotation without an operation got, according to the store's history. Contacts no node. */
export async function readStrandedRotation(store: HistoryStore): Promise<StrandedRotation | undefined> {
  const knowledge = await readKnowledge(store);
  const { underWay, records } = knowledge;
  if (underWay !== undefined || records.length === 0) return undefined;
  const pending = await readPendingValues(store, knowledge);
  const progress = progressOf(await readChanges(store, 'without-archive'), pending);
  // The bundle gets new CAs and keys only after every node has dropped the old ones.
  const isSaved = records.some((each) => each.isSaved && each.secrets.join === undefined);
  return { ...progress, ...(isSaved && { stage: 'Dropping' }), pending };
}

/** The new secrets in a store's records, as the history names them. */
export async function readPendingValues(store: HistoryStore, { records, bundle }: Knowledge): Promise<Values> {
  const route = (await readKeyRecord(store, bundle))?.encryption?.route;
  return {
    ...Object.assign({}, ...records.map(({ secrets }) => fingerprintsOf(secrets))),
    // With a KMS, the history names the provider and not the bundle's key.
    ...(route && { 'etcd-encryption': cipherFingerprint(writerFor(finalLayout(route), 'secrets')) }),
  };
}

function fingerprintsOf(secrets: BundleReplacements): Values {
  const cas = CA_TARGETS.flatMap((target) =>
    secrets[target] ? [[target, secrets[target].certificate.fingerprint]] : [],
  );
  const signer = secrets['service-account'];
  return {
    ...Object.fromEntries(cas),
    ...(signer && { 'service-account': signer.fingerprint }),
    ...joinFingerprints(secrets.join ?? {}),
  };
}
