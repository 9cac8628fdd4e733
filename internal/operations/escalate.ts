import { isRepair, type TalosOperation, type Target, tracksOf } from '../../api/v1alpha1/index.ts';
import { secretsInBundle, secretsInReplacements } from '../engine/leaks/held.ts';
import { leakedTargets } from '../rotation/leaks.ts';
import type { ClusterStore } from '../store/index.ts';
import { readJoinRecord } from '../store/join-record.ts';
import { readKeyRecord } from '../store/key-record.ts';
import { addLeaks } from '../store/leaked-secrets.ts';
import type { SpecChange } from './operations.ts';
import type { RotationRequest } from './request.ts';

/** Whether a request reports a leak while an ordinary operation is in progress. */
export function isEscalation({ spec }: TalosOperation, request: RotationRequest): boolean {
  return request.rotation?.compromised === true && spec.rotation?.compromised !== true;
}

/** The options with which an operation finishes without waiting for people, clients or tokens. */
export function hurriedSpec({ spec }: TalosOperation, { given }: RotationRequest): SpecChange {
  const hasKeys = tracksOf(spec).includes('keys');
  return {
    paused: false,
    previousBundle: 'Remove',
    ...(spec.waitForClientsSeconds && { waitForClientsSeconds: 0 }),
    ...(hasKeys && {
      keyRotation: { ...spec.keyRotation, oldTokens: 'Invalidate', awaitApproval: false, tokenOverlapSeconds: 0 },
    }),
    // Pods whose tokens become invalid need a restart.
    ...(hasKeys && spec.restartWorkloads === 'System' && { restartWorkloads: 'Rolling' }),
    ...given,
  };
}

/**
 * Lists the old and the new secrets of an operation as leaked, since they were stored together. The leak is then
 * remembered even if the user stops before the next rotation starts.
 */
export async function rememberEscalation(
  store: ClusterStore,
  { metadata, spec, status }: TalosOperation,
  { targets, now }: { readonly targets: readonly Target[]; readonly now: number },
): Promise<void> {
  const { bundle, record } = await store.readState();
  // No node has seen the new secrets in Pending, and an operation cannot start with listed ones.
  const isApplied = status.stage !== 'Pending' && !isRepair(spec);
  const [keys, join] = isApplied ? [await readKeyRecord(store, bundle), await readJoinRecord(store, bundle)] : [];
  const fresh = isApplied ? secretsInReplacements({ ...record?.targets, ...keys?.keys, join: join?.new ?? {} }) : [];
  const listing = { operation: metadata.name, listedAt: new Date(now).toISOString() };
  await addLeaks(
    store,
    [...secretsInBundle(bundle), ...fresh]
      .filter(({ target }) => leakedTargets(targets).includes(target))
      .map(({ target, fingerprint }) => ({ target, fingerprint, ...listing })),
  );
}
