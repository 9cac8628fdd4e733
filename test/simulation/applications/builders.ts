import type { Mishap } from './mishaps.ts';
import type { Scenario } from './scenario.ts';
import type { AppSpec, ClientSpec } from './world/model.ts';

export const WATCH: ClientSpec = { calls: 'watch', every: 300, token: 'quickly', ca: 'quickly' };
export const POLL: ClientSpec = { ...WATCH, calls: 'poll', every: 15 };

/** A new Kubernetes CA, for which no application restarts. */
export const CA = '--only kubernetes --restart-policy system';
export const KEY = '--only service-account';
export const REBOOTS = '--only etcd';

export function anApp(more: Partial<AppSpec>): AppSpec {
  return { name: 'alder', kind: 'Deployment', replicas: 1, startSeconds: 10, containers: [[]], hasRole: true, ...more };
}

/** One application on a cluster such as `3+1`. */
export function aScenario(size: string, flags: string, app: Partial<AppSpec>, more: Partial<Scenario> = {}): Scenario {
  const [controlPlanes, workers] = size.split('+').map(Number);
  return { seed: 1, controlPlanes, workers, flags, apps: [anApp(app)], ...more };
}

const NAMES = ['alder', 'birch', 'cedar', 'hazel', 'larch', 'maple', 'rowan'];

/** Reboots under these applications, which are named alder, birch and so on. */
export function reboots(size: string, apps: readonly Partial<AppSpec>[], more: Partial<Scenario> = {}): Scenario {
  return aScenario(size, REBOOTS, {}, { ...more, apps: apps.map((app, at) => anApp({ ...app, name: NAMES[at] })) });
}

/** A mishap in the first drain or reboot of cp1. */
export function during(step: 'drain' | 'reboot', what: Mishap['what'], seconds: number, more: Partial<Mishap> = {}) {
  return { mishap: { what, stage: 'Accepting', during: { step, node: 'cp1' }, seconds, ...more } };
}
