import { keyTargetsOf, type Remedy, tracksOf } from '../../../api/v1alpha1/index.ts';
import { holdsNewCas, holdsNewKeys, isUnhealthy } from '../broken.ts';
import { type Context, controlPlanes, isKnown, type KnownMachine } from '../context.ts';
import { hasLostMajority } from '../gates/etcd-down.ts';
import { MANUAL_ROLLBACK } from '../keys/targets.ts';
import { someNames } from '../names.ts';
import { isAborting } from '../position.ts';
import { isServing } from '../restart.ts';
import { run } from './remedy.ts';
import { hostOf } from './talosctl.ts';

/**
 * The remedy for an abort that no API server answers. Ichor can then neither list the nodes nor hold its Lease, so the
 * user takes back whatever can stop an API server.
 */
export function forLostApiServer(context: Context): Remedy[] {
  const { observation, status, targets } = context;
  const { metadata, spec } = observation.operation;
  if (!isAborting(context) || observation.machinesIncomplete === undefined) return [];
  const planes = controlPlanes(context);
  if (status.applied.length === 0 || planes.some((plane) => !isKnown(plane) || isServing(plane))) return [];
  const holders = planes.filter(isKnown).filter((each) => holdsNewCas(context, each) || holdsNewKeys(context, each));
  if (planes.length > 0 && holders.length === 0) return [];
  const edits = [
    ...targets
      .filter(({ restartsApiServer, readAtStart }) => restartsApiServer || readAtStart)
      .map(({ title, fields }) => `leave only the ${title} of secrets.yaml in ${fields}`),
    ...(tracksOf(spec).includes('keys') ? keyTargetsOf(spec.keyRotation).map((key) => MANUAL_ROLLBACK[key]) : []),
  ];
  if (edits.length === 0) return [];
  const where = holders.length > 0 ? someNames(holders.map(({ name }) => name)) : 'the control plane';
  const nodes = holders.map(hostOf).join() || 'ADDRESS';
  const description = `Ichor cannot roll back without an API server. If talosctl reaches no node either, check the route, VPN or proxy. Otherwise run talosctl -n ${nodes} edit machineconfig on ${where}, and ${edits.join('; ')}. When the API server is back, finish the abort.`;
  return [{ ...run(description, ['operation', 'abort', metadata.name]), action: 'fix' }];
}

/** Whether this operation's config may be why no API server answers. At the hand-off, every node has worked with it. */
export function mayBlameConfig({ stage, observation }: Context): boolean {
  return stage !== 'AwaitingCredentials' && !hasLostMajority(observation);
}

/** The unhealthy nodes that an abort has already rolled back. The abort reboots none of them itself. */
export function rolledBackInVain(context: Context): KnownMachine[] {
  if (!isAborting(context)) return [];
  return context.observation.machines
    .filter(isKnown)
    .filter(({ name }) => context.status.applied.some(({ machine }) => machine === name))
    .filter((node) => isUnhealthy(node) && !holdsNewCas(context, node) && !holdsNewKeys(context, node));
}
