import type { OperationStatus } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import {
  createRootCaPolicy,
  deleteRootCaPolicy,
  type KubeClient,
  type RootCaWrite,
  writeRootCa,
} from '../../../pkg/kube/index.ts';
import { type Certificate, writeCertificates } from '../../../pkg/pki/index.ts';
import { rootCaContents } from '../../rotation/ca/root-ca-contents.ts';
import type { RootCaBundleReading } from '../../rotation/observation.ts';
import { bundleOf } from '../observe/root-ca.ts';
import type { EffectResult } from '../track.ts';
import type { Actor } from './actor.ts';
import { timeLeft } from './apply.ts';
import { EffectRefusedError } from './effect-error.ts';
import { viaPlanes } from './kubernetes.ts';

/** The most namespaces to write in one reconcile, so that it meets its deadline. The next reconcile continues. */
const PER_EFFECT = 500;
const AT_ONCE = 8;

/**
 * Creates the admission policy that protects `kube-root-ca.crt`, writes the root CA bundle to the namespaces that lack
 * it, and records the time.
 */
export async function publishRootCaBundle(actor: Actor, marked: OperationStatus): Promise<EffectResult> {
  const { operation, store } = actor.observed.observation;
  const material = store.material?.kubernetes;
  if (material === undefined) throw new EffectRefusedError('the rotation record holds no Kubernetes CA');
  const { policy, missing } = observedBundle(actor);
  const pemFor = textsWith(actor, bundleOf(operation, material));
  await viaPlanes(actor, async (client) => {
    timeLeft(actor, 'the Kubernetes API');
    if (policy !== 'present') await createRootCaPolicy(client);
    await writeAll(actor, client, missing, (namespace) => ({
      namespace,
      pem: pemFor(namespace),
      bundledAt: new Date(actor.time.now(operation)).toISOString(),
    }));
  });
  const changedAt = new Date(actor.time.now(operation)).toISOString();
  return { patch: { rootCaBundle: { ...marked.caRotation.rootCaBundle, state: 'Published', changedAt } } };
}

/**
 * Deletes the admission policy and resets `kube-root-ca.crt` to the issuing CA and the owner's. kube-controller-manager
 * would reset it too, but after many denied updates its back-off is up to 1,000 s.
 */
export async function removeRootCaBundle(actor: Actor): Promise<void> {
  const { observation, state } = actor.observed;
  const material = observation.store.material?.kubernetes;
  const issuing =
    material === undefined
      ? caOf(state.bundle, 'kubernetes').certificate
      : bundleOf(observation.operation, material)[0];
  const { marked } = observedBundle(actor);
  const pemFor = textsWith(actor, [issuing]);
  await viaPlanes(actor, async (client) => {
    timeLeft(actor, 'the Kubernetes API');
    await deleteRootCaPolicy(client);
    await writeAll(actor, client, marked, (namespace) => ({ namespace, pem: pemFor(namespace), bundledAt: undefined }));
  });
}

/** The text for each namespace, with these CAs first. */
function textsWith(actor: Actor, own: readonly Certificate[]): (namespace: string) => string {
  const { contents } = observedBundle(actor);
  return (namespace) =>
    writeCertificates(rootCaContents(actor.observed.observation, own, contents.get(namespace) ?? []));
}

function observedBundle({ observed }: Actor): RootCaBundleReading {
  const reading = observed.observation.kubernetes.rootCaBundle;
  if (!reading?.known) throw new EffectRefusedError('kube-root-ca.crt was not read; nothing was sent');
  return reading.value;
}

async function writeAll(
  actor: Actor,
  client: KubeClient,
  namespaces: readonly string[],
  writeFor: (namespace: string) => RootCaWrite,
): Promise<void> {
  const queue = namespaces.slice(0, PER_EFFECT);
  while (queue.length > 0) {
    timeLeft(actor, 'the Kubernetes API');
    const results = await Promise.allSettled(
      queue.splice(0, AT_ONCE).map((each) => writeRootCa(client, writeFor(each))),
    );
    const failed = results.find((result) => result.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
  }
}
