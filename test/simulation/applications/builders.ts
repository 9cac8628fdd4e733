import type { Mishap } from './mishaps.ts';
import type { Scenario } from './scenario.ts';
import type { AppSpec, ClientSpec } from './world/model.ts';

export const WATCH: ClientSpec = { calls: 'watch', every: 300, token: 'quickly', ca: 'quickly' };
export const POLL: ClientSpec = { ...WATCH, calls: 'poll', every: 15 };

/** A new Kubernetes CA, for which no application restarts. */
export const CA = '--only kubernetes --restart-policy system';
/** The same under the default policy. */
export const DEFAULT_CA = '--only kubernetes';
/** The same under a policy that restarts what it can, and does not wait for an operator's pods. */
export const ROLLING_CA = '--only kubernetes --restart-policy rolling';
export const KEY = '--only service-account';
export const BOTH = '--only kubernetes,service-account';
export const REBOOTS = '--only etcd';

/** A watcher that needs a restart for a new CA, and for a new token key. */
export const READS_ONCE: ClientSpec = { ...WATCH, token: 'never', ca: 'never' };

/** Without a claim. One of its containers never calls the API, and the last is a native sidecar. */
export const PROMETHEUS: Partial<AppSpec> = {
  kind: 'StatefulSet',
  isParallel: true,
  emptyDir: 'db',
  containers: [[READS_ONCE], [], [READS_ONCE]],
  sidecars: 1,
};

export const POSTGRES: Partial<AppSpec> = { kind: 'Database', replicas: 2, containers: [[{ ...WATCH, ca: 'never' }]] };

export const VAULT: Partial<AppSpec> = {
  kind: 'StatefulSet',
  strategy: 'OnDelete',
  isVault: true,
  containers: [[{ calls: 'demand', every: 10, token: 'quickly', ca: 'never' }]],
};

export const CSI_PLUGIN: Partial<AppSpec> = { kind: 'DaemonSet', isCsiPlugin: true };

export function anApp(more: Partial<AppSpec>): AppSpec {
  return { name: 'alder', kind: 'Deployment', replicas: 1, startSeconds: 10, containers: [[]], hasRole: true, ...more };
}

/** One application on a cluster such as `3+1`. */
export function aScenario(size: string, flags: string, app: Partial<AppSpec>, more: Partial<Scenario> = {}): Scenario {
  const [controlPlanes, workers] = size.split('+').map(Number);
  return { seed: 1, controlPlanes, workers, flags, apps: [anApp(app)], ...more };
}

const NAMES = ['alder', 'birch', 'cedar', 'hazel', 'larch', 'maple', 'rowan'];

/** A new CA under these applications, which are named alder, birch and so on. */
export function clusterWith(size: string, apps: readonly Partial<AppSpec>[], more: Partial<Scenario> = {}): Scenario {
  return aScenario(size, DEFAULT_CA, {}, { ...more, apps: apps.map((app, at) => anApp({ ...app, name: NAMES[at] })) });
}

/** Reboots under such applications. */
export function reboots(size: string, apps: readonly Partial<AppSpec>[], more: Partial<Scenario> = {}): Scenario {
  return clusterWith(size, apps, { flags: REBOOTS, ...more });
}

/** A mishap in the first drain or reboot of cp1. */
export function during(step: 'drain' | 'reboot', what: Mishap['what'], seconds: number, more: Partial<Mishap> = {}) {
  return { mishap: { what, stage: 'Accepting', during: { step, node: 'cp1' }, seconds, ...more } };
}
