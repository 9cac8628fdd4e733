import { deletePod } from './kubelet.ts';
import { desiredHealthy, type Pod, readyCount, type Site } from './model.ts';
import { allocatable, nodesThatFit, podsOf, priorityOf, requestsOf, ruleAgainst } from './room.ts';

const NO_MEMORY = 'Insufficient memory';

/** A kubelet that shuts down reports its Node as not ready. */
export function isNodeReady({ world }: Site, name: string): boolean {
  const { node, isUp } = world.find(name);
  return isUp && node?.ready === 'True';
}

/** Binds a pending pod to a node. If none can take it, records why, and preempts other pods where that helps. */
export function schedule(site: Site, pod: Pod): void {
  const { spec, disks } = pod.app;
  if (spec.kind === 'DaemonSet') {
    pod.node = pod.slot;
    return;
  }
  const names = site.world.machines().flatMap(({ name, node }) => (node ? name : []));
  const byObjection = Map.groupBy(names, (name) => objection(site, pod, name));
  if (byObjection.has(undefined)) {
    const movable = podsOf(site).filter((other) => other.app !== pod.app && canMove(site, other));
    pod.node = choose(pod, byObjection.get(undefined));
    for (const other of movable)
      if (!canMove(site, other)) site.tell(`${pod.name} takes the last room for ${other.name}`);
    if (spec.placement === 'local') disks.set(pod.slot, pod.node);
    return;
  }
  const counts = [...byObjection].map(([why, { length }]) => `${length} ${why}`).sort();
  pod.whyPending = `0/${names.length} nodes are available: ${counts.join(', ')}.`;
  preempt(site, pod, byObjection.get(NO_MEMORY) ?? []);
}

/** Whether a pod that is pending or on a cordoned node has room on a node that takes pods. */
function canMove(site: Site, pod: Pod): boolean {
  const isOpen = (name: string): boolean => site.world.find(name)?.node?.unschedulable === false;
  return requestsOf([pod]) > 0 && !(pod.node && isOpen(pod.node)) && nodesThatFit(site, pod).some(isOpen);
}

function objection(site: Site, pod: Pod, name: string): string | undefined {
  if (site.world.find(name).node.unschedulable) return 'node(s) were unschedulable';
  if (!isNodeReady(site, name)) return 'node(s) had untolerated taint(s)';
  return ruleAgainst(site, pod, name) ?? (fits(site, pod, name) ? undefined : NO_MEMORY);
}

/** A terminating pod still holds its memory. A nominated pod holds it against all but higher priorities. */
function fits(site: Site, pod: Pod, name: string, without: readonly Pod[] = []): boolean {
  const holds = ({ node, nominated, app }: Pod): boolean =>
    node ? node === name : nominated === name && priorityOf(app) >= priorityOf(pod.app);
  const others = podsOf(site).filter((each) => each !== pod && holds(each) && !without.includes(each));
  return requestsOf([pod]) === 0 || requestsOf([pod, ...others]) <= allocatable(site, name);
}

/** Mostly spreads an application's pods. The real scheduler also weighs free resources, so it does not always. */
function choose({ app: { pods, random }, nominated }: Pod, fitting: readonly string[]): string {
  if (fitting.includes(nominated)) return nominated;
  const podsOn = (name: string): number => pods.filter(({ node }) => node === name).length;
  const fewest = Math.min(...fitting.map(podsOn));
  return random.pick(random.chance(0.85) ? fitting.filter((name) => podsOn(name) === fewest) : fitting);
}

/** Sorts by the first number in which two ranks differ. */
function ranked<T>(items: readonly T[], rankOf: (item: T) => number[]): T[] {
  const differences = (a: T, b: T): number[] => rankOf(a).map((value, at) => value - rankOf(b)[at]);
  return items.toSorted((a, b) => differences(a, b).find(Boolean) ?? 0);
}

/** The pods beyond what their budgets allow. The scheduler avoids them, but preempts them if it must. */
function overBudget(pods: readonly Pod[]): Pod[] {
  return [...Map.groupBy(pods, ({ app }) => app)].flatMap(([app, own]) =>
    app.budget ? own.slice(Math.max(0, readyCount(app) - desiredHealthy(app))) : [],
  );
}

/** Takes away every pod of a lower priority, and then spares as many as still fit, the most important first. */
function victimsOn(site: Site, pod: Pod, name: string): Pod[] {
  const lower = ranked(
    podsOf(site).filter(({ node, app }) => node === name && priorityOf(app) < priorityOf(pod.app)),
    ({ app, createdAt }) => [-priorityOf(app), createdAt],
  );
  if (!fits(site, pod, name, lower)) return [];
  let victims = lower;
  for (const spared of new Set([...overBudget(lower), ...lower])) {
    const rest = victims.filter((each) => each !== spared);
    if (fits(site, pod, name, rest)) victims = rest;
  }
  return victims;
}

function preempt(site: Site, pod: Pod, full: readonly string[]): void {
  const isMakingRoom = ({ node, isPreempted }: Pod): boolean => isPreempted && node === pod.nominated;
  if (full.includes(pod.nominated) && podsOf(site).some(isMakingRoom)) return;
  const [victims = []] = ranked(
    full.map((name) => victimsOn(site, pod, name)).filter(({ length }) => length > 0),
    (pods) => [overBudget(pods).length, priorityOf(pods[0].app), pods.length, -pods[0].createdAt],
  );
  pod.nominated = victims[0]?.node;
  for (const victim of victims) {
    victim.isPreempted = true;
    deletePod(site, victim, 'preemption');
  }
}
