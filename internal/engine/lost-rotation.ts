import { CA_TARGETS, type Target, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import { bundlePartsOf } from '../../pkg/bundle/index.ts';
import { deleteBootstrapSecret, listBootstrapTokens } from '../../pkg/kube/index.ts';
import { readMachineConfig, restoreCas } from '../../pkg/machineconfig/index.ts';
import { demoteCas, demoteSigner, dropSigners } from '../../pkg/machineconfig/strays.ts';
import { joinFingerprints } from '../../pkg/pki/index.ts';
import { undated } from '../rotation/history/changes.ts';
import type { SignerStage } from '../rotation/keys/signer.ts';
import { keepChanges } from '../store/changes.ts';
import { markReplaced } from '../store/lost-rotation.ts';
import type { Actor } from './act/actor.ts';
import { testSecretsOf } from './keys/fixture.ts';
import type { CaChange } from './material.ts';
import type { ClusterState } from './ports.ts';
import type { Renderer } from './track.ts';

/**
 * Wraps `render` so that it also handles the CAs left on the nodes by a rotation whose store was lost. They stop
 * issuing with the first apply, and stay trusted for as long as the old CA does.
 */
export function withStrayCas(
  { lost }: ClusterState,
  changes: readonly CaChange[],
  stage: 'Accepting' | 'Issuing' | 'Dropping',
  render: Renderer,
): Renderer {
  return changes.reduce((inner: Renderer, { target, old, new: next }): Renderer => {
    const strays = lost?.strays[target] ?? [];
    if (strays.length === 0) return inner;
    return (config, options) => {
      const text = inner(demoteCas(config, [{ target, ca: old }], strays, options.where), options);
      return stage === 'Dropping' ? restoreCas(text, [{ target, ca: next }], strays, options) : text;
    };
  }, render);
}

/** Like {@link withStrayCas}, for the service-account keys left by a rotation whose store was lost. */
export function withStraySigners({ lost, bundle }: ClusterState, stage: SignerStage, render: Renderer): Renderer {
  const strays = lost?.strays['service-account'] ?? [];
  if (strays.length === 0) return render;
  return (config, options) => {
    const { where = 'the config' } = options;
    const isStray = strays.includes(readMachineConfig(config, where).serviceAccount?.issuer ?? '');
    const stray = isStray && bundlePartsOf(config, where, { midRotation: true }).serviceAccount;
    const text = render(stray ? demoteSigner(config, bundle.serviceAccount, stray, where) : config, options);
    return stage === 'Dropping' ? dropSigners(text, strays, where) : text;
  };
}

/** Deletes the Secrets of the bootstrap tokens left by a rotation whose store was lost. Safe to repeat. */
export async function revokeStrayTokens({ observed, session }: Actor): Promise<void> {
  const strays = observed.state.lost?.strays['bootstrap-token'] ?? [];
  if (strays.length === 0) return;
  const planes = observed.machines.filter(({ role }) => role === 'controlplane');
  await session.anyKube(planes, async (client) => {
    for (const { token: bootstrapToken } of await listBootstrapTokens(client)) {
      const fingerprint = joinFingerprints({ bootstrapToken })['bootstrap-token'] ?? '';
      if (strays.includes(fingerprint)) await deleteBootstrapSecret(client, bootstrapToken);
    }
  });
}

/**
 * Cleans up after a rotation whose store was lost, for the targets that this operation has just rotated. Safe to
 * repeat.
 */
export async function settleLostRotation(actor: Actor): Promise<void> {
  const { ports, observed, session } = actor;
  const { lost } = observed.state;
  if (lost === undefined) return;
  const done: readonly Target[] = targetsOfOperation(observed.observation.operation);
  if (done.includes('bootstrap-token')) await revokeStrayTokens(actor);
  if (done.includes('etcd-encryption')) {
    const planes = observed.machines.filter(({ role }) => role === 'controlplane');
    for (const owner of lost.owners) await session.anyKube(planes, (client) => testSecretsOf(owner).removeAll(client));
  }
  // Record the lost rotation's CAs as abandoned, so that a later repair recognizes them on an excluded worker.
  const strays = CA_TARGETS.filter((target) => done.includes(target)).flatMap((target) =>
    (lost.strays[target] ?? []).map((ca) => undated(target, undefined, ca, 'abandoned')),
  );
  await keepChanges(ports.store, strays);
  await markReplaced(ports.store, lost, done);
}
