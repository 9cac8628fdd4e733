import { isAtLeast, type JoinTarget } from '../../../api/v1alpha1/index.ts';
import {
  type BundleReplacements,
  bundleFromParts,
  joinRecordStanding,
  type SecretsBundle,
} from '../../../pkg/bundle/index.ts';
import { pickJoinSecrets } from '../../../pkg/pki/index.ts';
import { createIdentities, createSession, type Ports } from '../../engine/index.ts';
import { isBundleReplaced } from '../../engine/material.ts';
import { storedChange } from '../../rotation/membership/join-change.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readStrandedRotation } from '../../store/stranded-rotation.ts';
import { operationUnderWay } from '../operations.ts';
import { omissionWarnings } from './completeness.ts';

type RecoveryPorts = Pick<Ports, 'connections' | 'clock'> & { readonly store: ClusterStore };

/** A bundle to generate the config of a replacement control plane from. */
export interface RecoveryBundle {
  readonly bundle: SecretsBundle;
  readonly warnings: readonly string[];
}

/**
 * A bundle with the secrets that are active in the stored stage of a rotation, for rebuilding a control plane.
 * `undefined` while a control plane answers: the rotation can finish then, and a pipeline that applied such a bundle
 * would remove keys that are still needed.
 */
export async function recoveryBundle(ports: RecoveryPorts): Promise<RecoveryBundle | undefined> {
  const { store } = ports;
  const use = await readUse(store);
  if (use === undefined || (await anyEndpointAnswers(ports))) return undefined;
  const { bundle } = await store.readState();
  return {
    bundle: bundleFromParts(bundle, { path: 'the export' }).replace(await secretsInUse(store, use)).bundle,
    warnings: [
      `${use.description}, without the others that the cluster still needs. Pass every config from it through ichor operation join-config.`,
      ...(await omissionWarnings(store)),
    ],
  };
}

/** Which of a rotation's new secrets the nodes use. */
interface Use {
  readonly isIssuing: boolean;
  readonly join: readonly JoinTarget[];
  readonly description: string;
}

async function readUse(store: ClusterStore): Promise<Use | undefined> {
  const operation = await operationUnderWay(store);
  if (operation !== undefined) {
    const { metadata, status } = operation;
    return {
      isIssuing: isAtLeast(status.stage, 'Issuing'),
      join: storedChange(operation, 'controlplane').join ?? [],
      description: `the rotation ${metadata.name} is in progress, and no control plane answers. This export has the secrets of stage ${status.stage}`,
    };
  }
  const stranded = await readStrandedRotation(store);
  if (stranded === undefined) return undefined;
  const isIssuing = stranded.stage !== 'Before';
  return {
    isIssuing,
    join: stranded.join,
    description: `a rotation is unfinished in this store, and no control plane answers. This export has its ${isIssuing ? 'new' : 'old'} CAs and keys`,
  };
}

/** Whether a control plane accepts a client of the old or the new Talos CA. */
export async function anyEndpointAnswers(ports: RecoveryPorts): Promise<boolean> {
  const { store, clock } = ports;
  const session = createSession(ports);
  try {
    session.use(await createIdentities(clock).talos(await store.readState(), true));
    const asked = (await store.endpoints()).map((address) =>
      session.talos({ name: address, address }, (client) => client.version()),
    );
    return (await Promise.allSettled(asked)).some(({ status }) => status === 'fulfilled');
  } finally {
    session.close();
  }
}

async function secretsInUse(store: ClusterStore, { isIssuing, join: sent }: Use): Promise<BundleReplacements> {
  const state = await store.readState();
  const [keys, join] = [await readKeyRecord(store, state.bundle), await readJoinRecord(store, state.bundle)];
  const unsaved = sent.filter((target) => join && joinRecordStanding(join, state.bundle)[target] === 'pending');
  return {
    ...(isIssuing && !isBundleReplaced(state) && state.record?.targets),
    ...(isIssuing && keys?.bundleReplaced === false && keys.keys),
    ...(join && { join: pickJoinSecrets(join.new, unsaved) }),
  };
}
