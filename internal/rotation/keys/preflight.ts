import type { KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import { type EncryptionLayout, layoutDigest } from '../../../pkg/machineconfig/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { furthestConfig, isTwoStagesBehind } from '../ca/behind.ts';
import { firstAnswer, firstOf, isKnown, workers } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { configurationsFit } from '../gates/configurations-fit.ts';
import { noOtherOperation } from '../gates/no-other-operation.ts';
import { nothingStaged } from '../gates/nothing-staged.ts';
import { stateHealthy } from '../gates/state-healthy.ts';
import { adoptLayouts, KeyConflictError } from './adopt.ts';
import type { KeyContext } from './context.ts';
import { isPreSecretboxKey } from './contract.ts';
import { clusterHealthy, everyNodeRead, noForeignKeys, whyNotLoaded } from './gates.ts';
import { kmsPluginRuns } from './kms.ts';
import type { EncryptionPlan } from './observation.ts';
import { keyIsNotShared } from './pair.ts';
import { leftBehind, signsWithStray } from './position.ts';
import { writerFor } from './resources.ts';
import { finalLayout, layoutAt, type NewKey, planRoute, routeRequest } from './route.ts';
import { swapsSigner, talosSupportsKeys } from './signer.ts';
import { changesEncryption, changesSigner } from './targets.ts';
import { isOlder, memberOf } from './versions.ts';

/** A placeholder for the new key, used when the planned encryption configs are only checked or displayed. */
export const PLACEHOLDER: NewKey['secret'] = Secret.of('encryption-key', Buffer.alloc(32).toString('base64'));

/** Why the rotation cannot start. */
export function preflight(context: KeyContext): Blocker | undefined {
  return firstOf(
    [
      keyIsNotShared,
      ({ shared }) => noOtherOperation(shared),
      everyNodeRead,
      talosSupportsKeys,
      ({ shared }) => firstOf([configurationsFit, nothingStaged, stateHealthy], shared),
      (each) => clusterHealthy(withoutShutOut(each), leftBehind(each)),
      kubernetesSupported,
      ...(context.record === undefined ? [signerInBundle, routeExists] : [noForeignKeys]),
      keysLoaded,
      kmsPluginRuns,
    ],
    context,
  );
}

/**
 * Excuses the workers that are two stages behind the CAs of the control planes, as after a restore from the records of
 * a rotation that was aborted. Only resuming that rotation makes them Ready.
 */
function withoutShutOut(context: KeyContext): KeyContext {
  const { shared, nodes } = context;
  if (!nodes.some((plane) => furthestConfig(shared, plane) === 'Issuing')) return context;
  const shutOut = workers(shared)
    .filter(isKnown)
    .filter((worker) => isTwoStagesBehind({ ...shared, stage: 'Issuing' }, worker));
  return { ...context, shared: { ...shared, cutOff: new Set(shutOut.map(({ name }) => name)) } };
}

/**
 * Plans the encryption change for the current spec, with the supplied key or else with `random`.
 *
 * @throws {KeyConflictError}
 */
export function planEncryption(
  { observation, nodes, record, spec }: KeyContext,
  random: NewKey['secret'],
): EncryptionPlan {
  const { supplied } = observation;
  if (supplied?.known === false) throw new KeyConflictError(supplied.message);
  const earlier = record?.encryption;
  const before =
    earlier?.route[0] ?? adoptLayouts(nodes.map(({ name, keys }) => ({ name, layout: keys.value.layout })));
  // Switch from aescbc to secretbox when rotating to a supplied bundle. Its key is a secretbox key, which talosctl
  // would not put into the aescbc field.
  const leavesAescbc = observation.operation.spec.rotation?.to && isPreSecretboxKey(writerFor(before, 'secrets'));
  const asked: KeyRotationSpec =
    leavesAescbc && spec.kms === undefined ? { ...spec, provider: spec.provider ?? 'secretbox' } : spec;
  return {
    route: planRoute(before, asked, supplied?.value ?? { secret: random, readKeys: [] }),
    request: routeRequest(spec),
    origins: earlier?.origins ?? [...new Set(nodes.map(({ keys }) => keys.value.layoutDigest))],
    superseded: earlier === undefined ? [] : [...earlier.superseded, layoutDigest(layoutAt(earlier.route, 'Add'))],
  };
}

/** The requested encryption change is possible from the nodes' current keys. */
export function routeExists(context: KeyContext): Blocker | undefined {
  try {
    if (!changesEncryption(context.targets)) return undefined;
    return oneEtcd(context, finalLayout(planEncryption(context, PLACEHOLDER).route));
  } catch (error) {
    if (error instanceof KeyConflictError) return { reason: 'KeyConflict', message: error.message };
    throw error;
  }
}

/**
 * Blocks if an encrypted resource is stored in a separate etcd. Ichor scans only the etcd that Talos runs, so an object
 * elsewhere could lose its key unnoticed.
 */
function oneEtcd({ nodes }: KeyContext, layout: EncryptionLayout): Blocker | undefined {
  for (const { name, keys } of nodes) {
    const resource = keys.value.flags.storedElsewhere.find((each) => writerFor(layout, each).provider !== 'identity');
    if (resource === undefined) continue;
    const message = `--etcd-servers-overrides on ${name} keeps ${resource} in another etcd, which Ichor cannot check`;
    return { reason: 'StorageUnsupported', message };
  }
  return undefined;
}

/** Checks the Kubernetes version. A key swap does not need Kubernetes 1.34, which Talos 1.9 and 1.10 cannot run. */
export function kubernetesSupported(context: KeyContext): Blocker | undefined {
  if (swapsSigner(context)) return undefined;
  const members = context.nodes.map(memberOf).filter(({ kubernetes }) => kubernetes !== '');
  if (members.every(({ kubernetes }) => !isOlder(kubernetes, 34) && kubernetes === members[0]?.kubernetes))
    return undefined;
  const found = members.map(({ name, kubernetes }) => `${kubernetes} on ${name}`).join(', ');
  const message = `key rotation needs one Kubernetes version, 1.34 or later; found ${found}`;
  return { reason: 'KubernetesUnsupported', message };
}

function signerInBundle(context: KeyContext): Blocker | undefined {
  const { targets, nodes, observation } = context;
  if (!changesSigner(targets)) return undefined;
  const other = nodes.find(
    ({ keys }) =>
      keys.value.serviceAccount?.issuer !== observation.bundleSigner && !signsWithStray(context, keys.value),
  );
  const message = `${other?.name} signs tokens with a service-account key that is not in the bundle`;
  return other && { reason: 'BundleMismatch', message };
}

function keysLoaded(context: KeyContext): Blocker | undefined {
  const excused = leftBehind(context);
  return firstAnswer(context.nodes, (node) => {
    const why = excused.includes(node) ? undefined : whyNotLoaded(context, node);
    return why === undefined
      ? undefined
      : { reason: 'ApiServerNotReady', message: `${node.name}: ${why}`, subject: { node: node.name } };
  });
}
