import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { CLAIM, CLAIM_MS } from '../../../internal/operations/claim.ts';
import { createClusterView } from '../../../internal/operations/cluster-view.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { openKubernetesStore } from '../../../internal/store/kubernetes/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { readLease, updateLease } from '../../../pkg/kube/index.ts';
import { aCliEnvironment, type CliOptions } from '../../builders/cli.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { eventually } from './managed-lab.ts';
import type { ManagementCluster } from './management.ts';
import { startReplica } from './replica.ts';

/** A user with a lab in `~/nodes`, KUBECONFIG set, and a namespace of their own. */
export async function aUser(server: ManagementCluster) {
  const home = await mkdtemp(join(server.plane.directory, 'home-'));
  const lab = await startLab({
    directory: join(home, 'nodes'),
    controlPlanes: 1,
    workers: 1,
    talosVersion: '1.14.1',
    bootSeconds: 0.5,
  });
  const namespace = await server.newNamespace();
  const program = [process.execPath, await builtIchor()];

  async function ichor(line: string, exitCode = 0, options: CliOptions = {}) {
    const env = { KUBECONFIG: server.kubeconfig };
    const { environment, printed, questions } = aCliEnvironment({
      directory: home,
      home,
      env,
      connections: createConnections(),
      ...options,
    });
    const argv = [...line.replace('$NS', namespace).split(' '), '-o', 'json'];
    const code = await runCli(argv, { ...environment, program, clock: createSystemClock() });
    // On a busy host a preflight check can time out. The command has then changed nothing, so it is safe to repeat.
    if (code === 4 && exitCode !== 4 && /^error: .*timeout: /m.test(printed.stderr))
      return ichor(line, exitCode, options);
    expect(code, `${line}\n${printed.stderr}`).toBe(exitCode);
    expect(printed.stdout + printed.stderr).not.toMatch(/PRIVATE KEY|LS0tLS1CRUdJTi/);
    return { json: JSON.parse(printed.stdout || '{}'), text: printed.stderr, questions };
  }

  return {
    home,
    ichor,
    store: openKubernetesStore(server, { namespace, name: 'prod' }),
    startController: () => startReplica(server.kubeconfig, ['--settle', '1s', '-n', namespace]),
    [Symbol.asyncDispose]: () => lab.close(),
  };
}

/** Backdates the Lease with which a dead controller locked the cluster, so the test need not wait for it to expire. */
export async function expireClaim(home: string): Promise<void> {
  const store = await openEmbeddedStore({ directory: join(home, 'recovered') });
  using view = createClusterView({ store, connections: createConnections(), clock: createSystemClock() });
  await eventually(async () =>
    view.session.anyKube(await view.controlPlanes(), async (client) => {
      const lease = await readLease(client, CLAIM);
      if (lease === undefined) throw new Error('the controller left no claim');
      const expired = Date.now() - CLAIM_MS;
      await updateLease(client, lease, { ...lease, durationMs: CLAIM_MS, acquiredAt: expired, renewedAt: expired });
    }),
  );
}
