import type { Blocker } from '../../rotation/decision.ts';
import { someNames } from '../../rotation/names.ts';
import type { Observation } from '../../rotation/observation.ts';
import { isUntrusted } from '../status/outdated.ts';
import type { AdvisedStep } from './move.ts';
import { byHand } from './steps.ts';

const JOIN_CONFIG = 'and passed through ichor operation join-config';
const RESET_PLANE =
  'remove its etcd member, reset it at its console and apply a config generated from the current secrets.yaml';

/** Says how to bring back nodes whose Talos CA the store lacks. */
export function resetText(names: readonly string[], reset: string = RESET_PLANE): string {
  return `Ichor does not have the Talos CA of ${someNames(names)}. To bring such a node back: ${reset}`;
}

/**
 * The manual steps for an untrusted or unready control plane that a repair cannot fix. Unlike a worker, a control plane
 * cannot be excluded.
 */
export function forControlPlanes(
  { reason, machines: named }: Blocker,
  { machines, store }: Observation,
): AdvisedStep[] {
  const planes = machines.filter(({ role }) => role === 'controlplane');
  const isLost = store.lostTargets !== undefined;
  const foreign = planes.filter(isUntrusted).map(({ name }) => name);
  if (reason === 'MachineUntrusted' && foreign.length > 0)
    return [byHand(`${resetText(foreign)}${isLost ? ` ${JOIN_CONFIG}` : ''}.`)];
  const unready =
    planes.find(({ name, apiServer }) => named?.includes(name) || (apiServer?.known && !apiServer.value.ready)) ??
    planes.find(({ node }) => node.known && !node.value?.ready);
  if (!isLost || unready === undefined || !['ApiServerNotReady', 'NodeNotReady', 'EtcdNotWhole'].includes(reason))
    return [];
  return [
    byHand(
      `Make ${unready.name} and its API server ready. If it has an old config, save the config of ${unready.name}, and replace it with one generated from the bundle ${JOIN_CONFIG}.`,
    ),
  ];
}
