import type { Target } from '../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import type { ConfigMapObject } from '../../pkg/kube/index.ts';
import { issueLeaf, ownTalosProfile } from '../../pkg/pki/index.ts';
import type { MachineStatus } from '../lab/status.ts';
import { createChecks } from '../lane/checks.ts';
import { type Connections, createConnections } from '../lane/connections.ts';
import type { Machine, Readings } from '../lane/readings.ts';
import { watchOldSecrets } from '../lane/steps/old-secrets.ts';
import { trySecrets } from '../lane/try-secrets.ts';

/** Whether one secret was replaced. */
export interface Proof {
  readonly target: Target;
  readonly holds: boolean;
  /** Where the secret was tried, such as `apid on cp1, apid on w1`, or what went wrong. */
  readonly found: string;
}

const SECRETS = '/api/v1/namespaces/default/secrets';
const WITNESS = { metadata: { name: 'before-rotation' }, data: { value: btoa('written before the rotation') } };

/**
 * Tries a lab's secrets on every node, as `ichor cluster verify` does. Returns the function that proves, given the new
 * bundle, that each old secret has stopped working wherever it worked, and that the new one works there.
 */
export async function prepareProofs(
  nodes: readonly MachineStatus[],
  old: SecretsBundle,
  targets: readonly Target[],
  proxy?: string,
): Promise<(bundle: SecretsBundle) => Promise<Proof[]>> {
  const machines = nodes.map(
    ({ name, address, role, talosVersion }): Machine => ({ name, address, role, talos: talosVersion, kubelet: '' }),
  );
  const planes = machines.filter(({ role }) => role === 'controlplane');
  let current = old;
  await connected(old, proxy, (connections) => storeWitness(connections, planes.slice(0, 1)));
  const readings: Pick<Readings, 'trySecrets'> = {
    trySecrets: (machine, bundles) =>
      connected(current, proxy, (connections) => trySecrets(machine, bundles, connections, clock.now())),
  };
  const check = await watchOldSecrets({ machines, readings, bundle: async () => current }, targets);

  return async (bundle) => {
    current = bundle;
    const checks = createChecks();
    await check(checks);
    const unreadable = await connected(bundle, proxy, (connections) => whereUnreadable(connections, planes));
    return targets.map((target) => {
      const isOwn = (what: string): boolean => what.startsWith(`${target}:`);
      const { ok = false, found = 'not checked' } = checks.list.find(({ what }) => isOwn(what)) ?? {};
      const problems = [
        ...(ok ? [] : [found]),
        // A lab uses every secret on every node, so a place that was skipped is a failure.
        ...Object.entries(checks.figures).flatMap(([what, places]) =>
          isOwn(what) ? `the old one did not work before at ${places}` : [],
        ),
        ...(target === 'etcd-encryption' ? unreadable : []),
      ];
      return { target, holds: problems.length === 0, found: problems.join('; ') || found };
    });
  };
}

const clock = createSystemClock();

/** Runs work over new connections, with an admin certificate from the bundle. */
async function connected<T>(
  { talos }: SecretsBundle,
  proxy: string | undefined,
  work: (connections: Connections) => Promise<T>,
): Promise<T> {
  const credentials = await issueLeaf(talos, ownTalosProfile({ now: clock.now() }));
  using connections = createConnections(
    async () => ({ trust: [talos.certificate], credentials, endpoints: [] }),
    clock,
    () => proxy,
  );
  return await work(connections);
}

async function storeWitness(connections: Connections, planes: readonly Machine[]): Promise<void> {
  const request = { path: SECRETS, body: WITNESS, contentType: 'application/json', doing: 'create a Secret' } as const;
  for (const plane of planes) await connections.kube(plane, (client) => client.request({ method: 'POST', ...request }));
}

/** One problem for each API server that cannot read the Secret from before the rotation. */
async function whereUnreadable(connections: Connections, planes: readonly Machine[]): Promise<string[]> {
  const request = { method: 'GET', path: `${SECRETS}/${WITNESS.metadata.name}`, doing: 'read a Secret' } as const;
  const problems: string[] = [];
  for (const plane of planes) {
    const secret = await connections
      .kube(plane, (client) => client.request<ConfigMapObject>(request))
      .catch(() => undefined);
    if (secret?.data?.value !== WITNESS.data.value)
      problems.push(`${plane.name} cannot read a Secret from before the rotation`);
  }
  return problems;
}
