import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { type KubeClientOptions, KubeError } from '../../../pkg/kube/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { MADE_AT } from '../../../test/builders/certificates.ts';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { createManualClock, passTime } from '../../../test/builders/manual-clock.ts';
import type { Connections } from '../../engine/index.ts';
import { type AdminCredentials, makeCredentials } from './credentials.ts';
import { verifyCredentials } from './verify.ts';

const NOW = MADE_AT;
const PLANES = [
  { name: 'cp1', address: '10.0.0.1' },
  { name: 'cp2', address: 'fd00::2' },
];

/** The config of each control plane. The second uses a different API server port. */
const CONFIGS: Readonly<Record<string, string>> = {
  '10.0.0.1': 'version: v1alpha1\n',
  'fd00::2': 'version: v1alpha1\ncluster: {controlPlane: {localAPIServerPort: 7443}}\n',
};

async function someCredentials(): Promise<AdminCredentials> {
  const { bundle } = await aBundleDocument();
  const issuedKubeconfig = await aKubeconfig(bundle.kubernetes, NOW, { server: 'https://api.home:6443' });
  return makeCredentials({
    state: { bundle, previous: undefined, record: undefined },
    now: NOW,
    context: { endpoints: [], nodes: [], rest: {} },
    issuedKubeconfig,
  });
}

/** Fake connections. Nodes always respond, and API servers return what `whoAmI` gives for that server and attempt. */
async function someConnections(whoAmI: (server: string, attempt: number) => readonly string[]): Promise<{
  connections: Connections;
  opened: string[];
  closed: string[];
}> {
  const base = await aCliEnvironment().environment.connections();
  const opened: string[] = [];
  const closed: string[] = [];
  const tries = new Map<string, number>();
  const talos = ({ address }: { address: string }) => {
    opened.push(`talos ${address}`);
    return {
      version: async () => ({ tag: 'v1.14.1' }),
      configuration: async () => ({ config: Secret.of('machine-config', CONFIGS[address] ?? ''), version: 1n }),
      close: () => closed.push(`talos ${address}`),
    };
  };
  const kube = ({ server }: KubeClientOptions) => {
    opened.push(`kube ${server}`);
    return {
      server,
      async request({ fresh }: { fresh?: boolean }) {
        assert.equal(fresh, true);
        const attempt = (tries.get(server) ?? 0) + 1;
        tries.set(server, attempt);
        return { status: { userInfo: { username: 'admin', groups: whoAmI(server, attempt) } } };
      },
      close: () => closed.push(`kube ${server}`),
    };
  };
  return { connections: { ...base, talos, kube } as unknown as Connections, opened, closed };
}

describe('verifyCredentials, which tests new admin credentials before a hand-off', () => {
  it('connects separately to every control plane and to the server in the kubeconfig', async () => {
    const { connections, opened, closed } = await someConnections(() => ['system:masters', 'system:authenticated']);
    const clock = createManualClock();

    const tried = await verifyCredentials(await someCredentials(), {
      connections,
      controlPlanes: PLANES,
      clock,
      onWaiting: () => assert.fail(),
    });

    assert.deepEqual(tried, [
      'talosconfig: cp1 (10.0.0.1) answered, Talos v1.14.1',
      'talosconfig: cp2 (fd00::2) answered, Talos v1.14.1',
      'kubeconfig: cp1 (https://10.0.0.1:6443) accepted it as admin',
      'kubeconfig: cp2 (https://[fd00::2]:7443) accepted it as admin',
      'kubeconfig: the Kubernetes endpoint (https://api.home:6443) accepted it as admin',
    ]);
    assert.deepEqual(closed, opened);
  });

  it('reports the Kubernetes endpoint as not verified, without retrying, if there is no route to the host', async () => {
    const { connections } = await someConnections((server) => {
      if (server !== 'https://api.home:6443') return ['system:masters'];
      throw new KubeError({ kind: 'unreachable', server, doing: 'ask', found: 'EHOSTUNREACH', outcome: 'not-done' });
    });
    const options = { connections, controlPlanes: PLANES, clock: createManualClock(), onWaiting: () => assert.fail() };

    const tried = await verifyCredentials(await someCredentials(), options);

    assert.match(tried.at(-1) ?? '', /api.home:6443\) was not verified: EHOSTUNREACH/);
  });

  it('falls back to a SelfSubjectAccessReview on Kubernetes 1.27, which has no SelfSubjectReview', async () => {
    const request = async ({ path }: { path: string }) => {
      if (path.endsWith('/selfsubjectaccessreviews')) return { status: { allowed: true } };
      throw new KubeError({ kind: 'discovery', server: '', doing: 'ask', found: '404', outcome: 'not-done' });
    };
    const connections = { kube: () => ({ request, close: () => undefined }) } as unknown as Connections;
    const options = { connections, controlPlanes: [], clock: createManualClock(), onWaiting: () => assert.fail() };

    assert.match(String(await verifyCredentials(await someCredentials(), options)), /as an administrator/);
  });

  it('waits for an API server that restarts', async () => {
    const { connections } = await someConnections((server, attempt) => {
      if (server === 'https://10.0.0.1:6443' && attempt < 3) {
        throw new KubeError({
          kind: 'unreachable',
          server,
          doing: 'identify the current user',
          found: 'ECONNREFUSED',
          outcome: 'not-done',
        });
      }
      return ['system:masters'];
    });
    const clock = createManualClock();
    const waited: string[] = [];

    const tried = await passTime(
      clock,
      verifyCredentials(await someCredentials(), {
        connections,
        controlPlanes: PLANES,
        clock,
        onWaiting: (error) => waited.push(error.message),
      }),
    );

    assert.equal(tried.length, 5);
    assert.deepEqual(
      waited,
      Array(2).fill('unreachable: could not identify the current user on https://10.0.0.1:6443: ECONNREFUSED'),
    );
  });

  it('rejects a certificate that does not authenticate as system:masters', async () => {
    const { connections } = await someConnections(() => ['system:authenticated']);

    await assert.rejects(
      verifyCredentials(await someCredentials(), {
        connections,
        controlPlanes: PLANES,
        clock: createManualClock(),
        onWaiting: () => assert.fail(),
      }),
      {
        message:
          'https://10.0.0.1:6443 authenticated the new kubeconfig as admin in system:authenticated; expected the group system:masters',
      },
    );
  });
});
