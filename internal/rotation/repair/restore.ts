import {
  type CaRotationStatus,
  JOIN_TARGETS,
  type JoinTarget,
  KEY_TARGETS,
  type Target,
} from '../../../api/v1alpha1/index.ts';
import { descriptorsOf } from '../ca/targets/index.ts';
import { RESTARTS_NOTHING } from '../ca/targets/repair.ts';
import { type Context, type KnownMachine, waitedSince } from '../context.ts';
import { deliveryTo, JOIN_DESCRIPTORS } from '../join/targets.ts';
import { changesEncryption } from '../keys/targets.ts';
import type { Change } from '../track.ts';
import { isCutOffByDrift, revokedOn, servesEtcdAndApi, staleOn, usesRevoked } from './drift.ts';
import { repairOf } from './model.ts';

/** How long a node gets to load a config. Also longer than a lost call can take to land, even through a proxy. */
export const LOAD_MS = 100_000;

/**
 * The node's last apply in this boot. It is found by boot ID, because a node has another name while Ichor lists nodes
 * from the endpoints instead of from Kubernetes.
 */
export function appliedInBoot(
  { status }: Context,
  node: KnownMachine,
): CaRotationStatus['applied'][number] | undefined {
  return status.applied.findLast(({ bootID }) => bootID === node.talos.value.bootId);
}

/** Whether the node has got a config that it may still be loading. */
export function isRecentlyApplied(context: Context, node: KnownMachine): boolean {
  const applied = appliedInBoot(context, node);
  if (applied === undefined || applied.configDigest === node.talos.value.configDigest) return false;
  return waitedSince(context, applied.appliedAt) < LOAD_MS;
}

/** The CAs that the node was just sent and has not loaded yet. After LOAD_MS they count as drift again. */
export function loadingOn(context: Context, node: KnownMachine): Target[] {
  if (!isRecentlyApplied(context, node)) return [];
  const { restored = [] } = context.observation.operation.status.repair ?? {};
  const sent = restored.findLast(({ bootID }) => bootID === node.talos.value.bootId)?.targets ?? [];
  return sent.filter((target) => revokedOn(context, node).some((each) => each.target === target));
}

/** The outdated secrets that Talos still uses on a node whose config already matches the bundle. */
export function unrendered(context: Context, node: KnownMachine): string | undefined {
  const stale = [...loadingOn(context, node), ...(repairOf(context).unloaded.get(node.name) ?? [])];
  return stale.length === 0 ? undefined : `it has not loaded the bundle's ${stale.join(', ')} yet`;
}

/**
 * Restores a node's revoked CAs, stale keys and join secrets. If the only revoked CA in use is the Talos CA, the node
 * first gets the changes that restart nothing, which do not need a healthy cluster.
 */
export function change(context: Context, node: KnownMachine): Change | undefined {
  if (loadingOn(context, node).length > 0) return undefined;
  const isDown = isCutOffByDrift(context, node);
  const isPartial = !isDown && usesRevoked(context, node, RESTARTS_NOTHING);
  const cas = isPartial ? RESTARTS_NOTHING : [...new Set(revokedOn(context, node).map(({ target }) => target))];
  // A partial repair includes the Talos token, which a worker needs to get a certificate. It leaves out the bootstrap
  // token, which restarts the kubelet.
  const join = staleOn(context, node, JOIN_TARGETS).filter(
    (target) => !isPartial || !JOIN_DESCRIPTORS[target].restartsKubernetes,
  );
  const keepsOldKeys = repairOf(context).withOldKeys?.includes(node.name) === true;
  const lacksName = repairOf(context).keyNames?.lacking.includes(node.name) === true;
  const stale = staleOn(context, node, KEY_TARGETS);
  const acceptsOldSigner = (repairOf(context).oldSigners?.get(node.name) ?? []).length > 0;
  const keys = (isPartial ? [] : KEY_TARGETS).filter((target) =>
    changesEncryption([target])
      ? lacksName || (stale.includes(target) && !keepsOldKeys)
      : acceptsOldSigner || stale.includes(target),
  );
  const targets = [...cas, ...keys, ...join];
  if (targets.length === 0) return undefined;
  // This holds for a node that drift has cut off too. Its old kube-apiserver rereads the right files and looks ready,
  // but the kubelet replaces it as soon as it has a new certificate.
  const restarts = (property: 'restartsApiServer' | 'restartsKubelet'): boolean =>
    join.some((target) => JOIN_DESCRIPTORS[target].restartsKubernetes) ||
    descriptorsOf(cas).some((each) => each[property]);
  const restartsForEtcd =
    descriptorsOf(cas).some(({ readAtStart }) => readAtStart) &&
    node.talos.value.etcdRestart?.restartsApiServer === true;
  // Let the gates skip a node that cannot become ready without this repair, such as one that cannot decrypt the
  // stored Secrets or is outside the KubeSpan mesh.
  const isCutOff = isDown || (changesEncryption(keys) && !servesEtcdAndApi(node)) || isOutsideMesh(context, node, join);
  const entry = { machine: node.name, bootID: node.talos.value.bootId, targets };
  const { restored = [] } = context.observation.operation.status.repair ?? {};
  const others = restored.filter((each) => each.machine !== node.name || each.targets.join() !== targets.join());
  return {
    part: { restore: { cas, keys, join } },
    reason: 'ApplyingConfiguration',
    message: (name) => `applying the config to ${name} (${targets.join(', ')})`,
    restartsApiServer: restarts('restartsApiServer') || keys.length > 0 || (!isDown && restartsForEtcd),
    restartsKubelet: restarts('restartsKubelet'),
    // False even if CAs change: the repair record says which nodes must reboot, and the config digest shows whether the
    // apply happened.
    changesCas: false,
    isLagging: false,
    isCutOff,
    isLeftBehind: isCutOff,
    mark: () => ({ restored: [...others, entry] }),
  };
}

/** Whether the node uses KubeSpan with an outdated cluster identity, and so finds no peers. */
function isOutsideMesh(context: Context, node: KnownMachine, stale: readonly JoinTarget[]): boolean {
  const usesKubeSpan = repairOf(context).secrets.some((each) => each.machine === node.name && each.hasKubeSpan);
  return stale.some((target) => deliveryTo(target, node, { usesKubeSpan }) === 'mesh');
}
