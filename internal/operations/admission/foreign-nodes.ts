import { publishedIn } from '../../engine/history/published.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { someNames } from '../../rotation/names.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';
import { AFTER_TALOSCTL } from '../../rotation/remedies/remedy.ts';
import { readChanges } from '../../store/changes.ts';
import { isUntrusted } from '../status/outdated.ts';
import type { Facts } from './facts.ts';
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
 * Whether a rotation by Ichor led to the bundle's Talos CA or away from it, so that an untrusted node has missed that
 * rotation. Otherwise the node may only be on the other CA of a rotation by hand, and needs no reset.
 */
export async function hasRotatedTalosCa(
  { store, view }: Facts,
  machines: readonly MachineObservation[],
): Promise<boolean> {
  const { bundle, lost } = await store.readState();
  const own: string = bundle.talos.certificate.fingerprint;
  const history = [...(await readChanges(store)), ...(await publishedIn(view.session, machines))];
  return lost !== undefined || history.some(({ from, to }) => from === own || to === own);
}

/** Says how to reach untrusted nodes that no rotation by Ichor has left behind. */
export function otherCaText(names: readonly string[]): string {
  return `${someNames(names)} may only be on another Talos CA. Use the talosconfig of that CA, with the node as its endpoint, to give the node the CAs of the others. ${AFTER_TALOSCTL}`;
}

/** Puts the steps for control planes before `steps`, and advises no reset of a node that may only be on another CA. */
export async function withForeignNodes(
  blocker: Blocker,
  observation: Observation,
  facts: Facts,
  steps: readonly AdvisedStep[],
): Promise<AdvisedStep[]> {
  const names = observation.machines.filter(isUntrusted).map(({ name }) => name);
  if (
    blocker.reason !== 'MachineUntrusted' ||
    names.length === 0 ||
    (await hasRotatedTalosCa(facts, observation.machines))
  )
    return [...forControlPlanes(blocker, observation), ...steps];
  return [byHand(otherCaText(names)), ...steps.filter(({ advice }) => advice.action !== 'replace')];
}

/**
 * The manual steps for an untrusted or unready control plane that a repair cannot fix. Unlike a worker, a control plane
 * cannot be excluded.
 */
function forControlPlanes({ reason, machines: named }: Blocker, { machines, store }: Observation): AdvisedStep[] {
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
