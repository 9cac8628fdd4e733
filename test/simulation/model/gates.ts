import { configOf, type Machine, PHASE, POOL, type State } from './state.ts';

/** Whether a node's Talos API is reachable. */
export function isKnown({ phase }: Machine): boolean {
  return phase !== PHASE.down;
}

/** Whether a node appears healthy. A node that is about to go down still does. */
export function looksWell({ phase }: Machine): boolean {
  return phase === PHASE.serving || phase === PHASE.due || phase === PHASE.stopping;
}

/** Whether a node's etcd accepts connections. */
export function runsEtcd({ pool }: Machine): boolean {
  return pool !== POOL.none;
}

/** Whether two etcd members can open new connections to each other in both directions. */
export function shakeHands(a: Machine, b: Machine): boolean {
  return trusts(a.pool, leafOf(b)) && trusts(b.pool, leafOf(a));
}

/** The CA that signed the certificates of etcd and of the API server's etcd client. Each handshake reloads them. */
export function leafOf({ took }: Machine): 'old' | 'new' {
  return took >= 2 ? 'new' : 'old';
}

/** Whether a set of trusted CAs accepts a certificate from the old or the new CA. */
export function trusts(pool: Machine['pool'], leaf: 'old' | 'new'): boolean {
  return pool === POOL.both || pool === (leaf === 'old' ? POOL.old : POOL.new);
}

/** The gate before every change: each node is reachable and healthy, and the etcd members can connect to each other. */
export function isWhole({ machines }: State, leftOut?: (machine: Machine) => boolean): boolean {
  if (!machines.every(isKnown)) return false;
  const asked = leftOut === undefined ? machines : machines.filter((machine) => !leftOut(machine));
  if (!asked.every(looksWell)) return false;
  const members = asked.filter(runsEtcd);
  return members.every((a, at) => members.every((b, other) => other <= at || shakeHands(a, b)));
}

/**
 * Whether every node has loaded the certificates of the current stage. A node with an earlier stage's config is exempt
 * unless `isBehindAsked` is set, because Ichor will apply the current config to it later.
 */
export function isLoaded(state: State, options: { readonly isBehindAsked: boolean }): boolean {
  const wanted = configOf(state.stage);
  return state.machines.every(({ took, config }) => (config < wanted ? !options.isBehindAsked : took >= wanted));
}

/** How many stages a machine is behind the rotation. */
export function stagesBehind(state: State, { config }: Machine): number {
  return configOf(state.stage) - config;
}

/** Whether a node runs entirely with the config that was applied to it. */
export function isProved({ config, took, phase }: Machine): boolean {
  return config === took && (phase === PHASE.serving || phase === PHASE.stopping);
}
