import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { createLeases, LEASE_MS } from '../../controller/leases.ts';
import type { ClusterStore } from '../../store/index.ts';
import { clusterLease, openKubernetesStore } from '../../store/kubernetes/index.ts';
import { CliError } from '../cli-error.ts';
import type { CliEnvironment } from '../environment.ts';
import type { RegisteredCluster } from '../kubernetes/open-registered.ts';

/**
 * Takes the cluster's Lease, so that the controller starts no rotation meanwhile. The returned store refuses writes once
 * the Lease is lost. Errors: `locked`.
 */
export async function takeLease(
  { client, store }: RegisteredCluster,
  { clock, interrupted }: CliEnvironment,
): Promise<AsyncDisposable & { readonly store: ClusterStore }> {
  const name = { namespace: store.namespace, name: store.name };
  const leases = createLeases(client, clock, `config-apply_${hostname()}_${randomUUID()}`);
  const acquire = (): ReturnType<typeof leases.tryAcquire> => leases.tryAcquire(clusterLease(name));
  // A killed run leaves its Lease behind. It is free once it has been seen unchanged for its whole duration.
  const lock = (await acquire()) ?? (await clock.sleep(LEASE_MS + 1_000, interrupted).then(acquire));
  if (lock === undefined) {
    throw new CliError('locked', `${await store.leaseHolder()} is working on this cluster`, 'Wait for it to finish.');
  }
  return {
    store: Object.assign(openKubernetesStore({ client }, { ...name, lock }), { access: store.access }),
    [Symbol.asyncDispose]: () => lock[Symbol.asyncDispose](),
  };
}
