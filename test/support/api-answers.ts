import { once } from 'node:events';
import { expect, vi } from 'vitest';
import { startIchor } from '../e2e/ichor-process.ts';

const PATIENT = { timeout: 120_000, interval: 250 };

/**
 * Calls the unary RPCs of a release's `ichor ui` while starting and aborting a rotation on a lab. Returns each JSON
 * response.
 */
export async function apiAnswers(program: string, { directory, commit }) {
  const ui = startIchor(['ui', '--dir', directory, '--settle', '1s'], { home: directory, program });
  try {
    await Promise.race([once(ui.child.stdout, 'data'), ui.ended]);
    const [, url, token] = /Open (\S+)#token=(\S+)/.exec(ui.output()) ?? expect.unreachable(ui.output());
    const answers = {};
    async function call(method: string, body: object, label = method) {
      const response = await fetch(`${url}ichor.v1.RotationService/${method}`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify(body),
      });
      answers[label] = await response.json();
      expect(response.status, `${method}: ${answers[label].message}`).toBe(200);
      return answers[label];
    }

    const cluster = (await call('ListClusters', {})).clusters[0].name;
    await call('GetSession', {});
    await call('GetCluster', { cluster });
    const { operations } = await call('ListOperations', { cluster });
    await call('GetReport', { cluster, name: operations[0].name });
    await call('PlanOperation', { cluster, caTargets: ['kubernetes', 'etcd'] }, 'CA plan');
    await call('PlanOperation', { cluster, keyTargets: ['etcd-encryption', 'service-account'] }, 'key plan');
    if (commit !== '049db94') {
      await call('ListPolicies', {});
      await call('GetPermissions', { cluster });
      const targets = ['kubernetes', 'etcd', 'service-account', 'talos-token'];
      await call('PlanOperation', { cluster, targets, compromised: true }, 'plan after a leak');
    }

    const { name } = (await call('CreateOperation', { cluster, caTargets: ['talos'] })).operation;
    const state = async () => (await call('GetOperation', { cluster, name })).operation.state;
    // Concurrent tests call this, and the global expect.poll does not know which of them is running.
    await vi.waitFor(async () => expect(await state()).toBe('ActionRequired'), PATIENT);
    await call('GetCredentials', { cluster, name });
    for (const method of ['PauseOperation', 'ContinueOperation', 'DeleteOperation'])
      await call(method, { cluster, name });
    const count = async () => (await call('ListOperations', { cluster })).operations.length;
    await vi.waitFor(async () => expect(await count()).toBe(operations.length), PATIENT);
    return answers;
  } finally {
    ui.child.kill('SIGINT');
    await ui.ended;
  }
}
