import { describe, expect, it } from 'vitest';
import { KubeError } from '../../pkg/kube/index.ts';
import { readApiServerPort } from '../../pkg/machineconfig/index.ts';
import { Secret } from '../../pkg/pki/index.ts';
import { createManualClock } from '../../test/builders/manual-clock.ts';
import type { Connections } from './ports.ts';
import { createSession, type MachineRef, type Readers, type Session } from './session.ts';

const CP1: MachineRef = { name: 'cp1', address: '10.0.0.1' };
const CP2: MachineRef = { name: 'cp2', address: '10.0.0.2' };

const ANY = { method: 'GET', path: '/readyz', doing: 'ask' } as const;

/** Builds the 503 error, with an optional Retry-After, that an API server returns while it shuts down. */
const asksForPatience = (retryAfterMs: number | undefined): KubeError =>
  new KubeError({
    kind: 'server-error',
    server: 'https://10.0.0.1:6443',
    doing: 'cordon cp3',
    found: 'status 503 ServiceUnavailable: apiserver is shutting down',
    outcome: 'unknown',
    status: 503,
    retryAfterMs,
  });

/** Builds a session whose API servers respond with the current value in `answers`, and counts the requests to each. */
function aSession(answers: Record<string, KubeError | undefined>) {
  const clock = createManualClock();
  const asked: Record<string, number> = { cp1: 0, cp2: 0 };
  const configs: Record<string, string> = {};
  const seen: string[] = [];
  const connections = {
    talos: ({ name }: MachineRef) => ({
      kubeconfig: async () => Secret.of('kubeconfig', 'any'),
      configuration: async (which: string) => {
        seen.push(`read the ${which} configuration of ${name}`);
        return { config: Secret.of('machine-config', configs[name] ?? 'version: v1alpha1'), version: 1n };
      },
      close() {},
      reconnect() {},
    }),
    kube({ server }: { server: string }) {
      seen.push(`open ${server}`);
      const { name } = server.includes(CP1.address) ? CP1 : CP2;
      const request = async () => {
        asked[name] = (asked[name] ?? 0) + 1;
        if (answers[name] !== undefined) throw answers[name];
        return 'answered';
      };
      return { request, close: () => void seen.push(`close ${server}`) };
    },
  } as unknown as Connections;
  const kubeconfig = (async (_text: string, options: unknown) => options) as unknown as Readers['kubeconfig'];
  const session = createSession({ connections, clock }, { kubeconfig, apiServerPort: readApiServerPort });
  session.use([{}] as unknown as Parameters<Session['use']>[0]);
  const ask = (machine: MachineRef): Promise<string> =>
    session
      .kube(machine, (client) => client.request<string>(ANY))
      .catch((error: KubeError) => `${error.outcome}: ${error.message}`);
  return { clock, asked, ask, session, configs, seen };
}

describe('an API server that responds with Retry-After', () => {
  it('gets no request until the delay has passed, while the remaining API servers still get requests', async () => {
    const answers: Record<string, KubeError | undefined> = { cp1: asksForPatience(5_000) };
    const { clock, asked, ask } = aSession(answers);
    await ask(CP1);
    answers.cp1 = undefined;

    await clock.advance(4_000);
    expect(await ask(CP1)).toBe(
      'not-done: server-error: could not send a request on https://10.0.0.1:6443: ' +
        'status 503 ServiceUnavailable: apiserver is shutting down; retrying in 1 s',
    );
    expect(await ask(CP2)).toBe('answered');
    expect(asked).toEqual({ cp1: 1, cp2: 1 });

    await clock.advance(1_000);
    expect(await ask(CP1)).toBe('answered');
  });

  it('is retried after at most 30 seconds, however long a delay it asks for', async () => {
    const { clock, asked, ask } = aSession({ cp1: asksForPatience(3_600_000) });
    await ask(CP1);

    await clock.advance(29_999);
    await ask(CP1);
    expect(asked.cp1).toBe(1);
    await clock.advance(1);
    await ask(CP1);
    expect(asked.cp1).toBe(2);
  });

  it('is retried at once if its node was rebooted in the meantime', async () => {
    const { asked, ask, session } = aSession({ cp1: asksForPatience(5_000) });
    await ask(CP1);
    session.forget(CP1);

    await ask(CP1);

    expect(asked.cp1).toBe(2);
  });

  it('gets no request during the delay, even if the caller saw only the error of a parallel request', async () => {
    const { asked, ask, session } = aSession({ cp1: asksForPatience(5_000) });
    const both = session.kube(CP1, (client) => Promise.all([Promise.reject(new Error('first')), client.request(ANY)]));
    await expect(both).rejects.toThrow('first');

    await ask(CP1);

    expect(asked.cp1).toBe(1);
  });

  it('is asked again without delay if a PodDisruptionBudget caused the response', async () => {
    const causes = [{ reason: 'DisruptionBudget', message: 'still being processed', field: '' }];
    const { asked, ask } = aSession({ cp1: Object.assign(asksForPatience(10_000), { causes }) });

    await ask(CP1);
    await ask(CP1);

    expect(asked.cp1).toBe(2);
  });

  it('is retried at once if the response specifies no delay', async () => {
    const { asked, ask } = aSession({ cp1: asksForPatience(undefined) });

    await ask(CP1);
    await ask(CP1);

    expect(asked.cp1).toBe(2);
  });
});

describe('the port of an API server', () => {
  const onPort = (port: string): string =>
    `version: v1alpha1\ncluster:\n  controlPlane:\n    localAPIServerPort: ${port}\n`;

  it('is read once from the active machine config', async () => {
    const { ask, configs, seen } = aSession({});
    configs.cp1 = onPort('7443');

    await ask(CP1);
    await ask(CP1);
    await ask(CP2);

    expect(seen).toEqual([
      'read the active configuration of cp1',
      'open https://10.0.0.1:7443',
      'read the active configuration of cp2',
      'open https://10.0.0.2:6443',
    ]);
  });

  it('causes an error before any connection is opened if its value in the machine config is invalid', async () => {
    const { ask, configs, seen } = aSession({});
    configs.cp1 = onPort('https');

    expect(await ask(CP1)).toContain(
      'the configuration of cp1, line 4, cluster.controlPlane.localAPIServerPort: expected a port',
    );
    expect(seen).toEqual(['read the active configuration of cp1']);
  });

  it('is not read from the machine config if Ichor has already observed the port', async () => {
    const { ask, session, seen } = aSession({});
    session.listensOn(CP1, 7443);

    await ask(CP1);

    expect(seen).toEqual(['open https://10.0.0.1:7443']);
  });

  it('makes Ichor reconnect when the port changes, but not when the same port is observed twice', async () => {
    const { ask, session, seen } = aSession({});
    session.listensOn(CP1, 6443);
    await ask(CP1);
    session.listensOn(CP1, 6443);
    await ask(CP1);

    session.listensOn(CP1, 7443);
    await ask(CP1);

    expect(seen).toEqual(['open https://10.0.0.1:6443', 'close https://10.0.0.1:6443', 'open https://10.0.0.1:7443']);
  });
});
