import { isRepair } from '../../api/v1alpha1/index.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import type { Ports, Reconciled } from '../engine/index.ts';
import { viaAny } from '../engine/observe/kubernetes.ts';
import { StoreError } from '../store/index.ts';
import { readRecordOwner } from '../store/key-record.ts';
import type { Logger } from '../telemetry/index.ts';
import { CLAIM, CLAIM_MS, DIRECTORY_OWNER, releaseClaim, takeClaim } from './claim.ts';
import { createClusterView } from './cluster-view.ts';

const RENEW_MS = 15_000;

/** Holds the cluster's claim for one run of the engine. Errors: `locked` if another owner has it. */
export interface ClaimGuard extends Disposable {
  /** Call before the first reconcile. */
  start(): Promise<void>;
  readonly beforeEffect: NonNullable<Ports['beforeEffect']>;
  /** Renews the claim in the background, and releases it when the operation ends. */
  afterLook(reconciled: Reconciled): Promise<void>;
}

export function createClaimGuard(ports: Ports, log: Logger, name: string, owner: string = DIRECTORY_OWNER): ClaimGuard {
  const { store, clock } = ports;
  const view = createClusterView(ports);
  let triedAt = Number.NEGATIVE_INFINITY;
  let refusal: string | undefined;
  let renewing: Promise<void> | undefined;

  async function inCluster<T>(work: (client: KubeClient) => Promise<T>): Promise<T> {
    const reading = await viaAny({ session: view.session, ask: await view.controlPlanes() }, work);
    if (!reading.known) throw new Error(reading.message);
    return reading.value;
  }

  async function take(): Promise<void> {
    const rotation =
      (await store.readState()).record?.operation ??
      (await readRecordOwner(store)) ??
      (await store.readOperation(name))?.metadata.uid ??
      name;
    refusal = await inCluster((client) => takeClaim(client, { owner, rotation }, clock.now()));
  }

  const warn = (error: unknown): void =>
    log.warn('cannot update the rotation claim', { operation: name, error: String(error) });

  /** A failure does not stop the rotation: its next step may be what brings the Kubernetes API back. */
  function renew(): Promise<void> {
    renewing ??= take()
      .catch(warn)
      .finally(() => {
        triedAt = clock.monotonic();
        renewing = undefined;
      });
    return renewing;
  }

  function check(): void {
    if (refusal !== undefined) throw new StoreError('locked', `Lease ${CLAIM.namespace}/${CLAIM.name}`, refusal);
  }

  return {
    async start() {
      if (isChangingNodes((await store.readOperation(name))?.status.stage)) await renew();
      check();
    },
    async beforeEffect(observation, effect) {
      const { spec, status } = observation.operation;
      await ports.beforeEffect?.(observation, effect);
      if (effect === 'abandon' || effect === 'complete' || effect === 'update-status') return;
      // A controller retries by itself, so it never starts a rotation without the claim.
      if (status.stage === 'Pending') await (owner === DIRECTORY_OWNER || isRepair(spec) ? renew() : take());
      else if (clock.monotonic() - triedAt > CLAIM_MS - RENEW_MS) await renew();
      check();
    },
    async afterLook({ decision, operation }) {
      const effect = decision.kind === 'act' ? decision.effect.kind : undefined;
      if (effect === 'complete' || effect === 'abandon') {
        await renewing;
        await inCluster((client) => releaseClaim(client, owner)).catch(warn);
        return;
      }
      check();
      if (isChangingNodes(operation.status.stage) && clock.monotonic() - triedAt > RENEW_MS) void renew();
    },
    [Symbol.dispose]() {
      // Closing ends a renewal that is under way, but that may open another connection before it gives up.
      view[Symbol.dispose]();
      void renewing?.then(() => view[Symbol.dispose]());
    },
  };
}

function isChangingNodes(stage: string | undefined): boolean {
  return stage !== undefined && stage !== 'Pending' && stage !== 'Done';
}
