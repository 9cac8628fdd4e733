import { describe, expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import { TalosError } from '../../../pkg/talos/index.ts';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aPod } from '../../../test/builders/kube-objects.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { documentsIn } from '../../store/documents.ts';
import { digestOf } from '../observe/standing.ts';
import { firstSuccess } from '../reach/kube-clients.ts';
import { act } from './act.ts';
import type { Actor } from './actor.ts';
import { outcomeOf } from './effect-error.ts';

const { bundle } = await aBundleDocument();

/** How a node responds to a config apply. */
type Answer = 'ok' | 'refused' | 'lost';

/** Builds a context for `act` in which each worker responds to a config apply as `answers` specifies. */
function anActor(answers: Readonly<Record<string, Answer>>, wallClock = 0, took: string[] = []): Actor {
  const machines = Object.keys(answers).map((name) => ({ name, address: name, role: 'worker', node: undefined }));
  const talos = { version: '1.14.1', configDigest: digestOf('before'), bootId: 'boot-1' };
  const failure = (machine: string, outcome: 'not-done' | 'unknown') =>
    new TalosError({ kind: 'unreachable', machine, call: 'ApplyConfiguration', outcome, detail: 'no answer' });
  const clientOf = (name: string) => {
    let config = 'before';
    return {
      configuration: async () => ({ config: Secret.of('machine-config', config) }),
      bootId: async () => 'boot-1',
      apply: async () => {
        if (answers[name] === 'refused') throw failure(name, 'not-done');
        if (answers[name] === 'lost') throw failure(name, 'unknown');
        config = 'after';
        took.push(name);
      },
    };
  };
  return {
    observed: {
      state: { bundle: {}, record: undefined, previous: undefined },
      machines,
      observation: {
        machines: machines.map(({ name }) => ({ name, talos: { known: true, value: talos } })),
        operation: anOperation({
          status: { drainStartedAt: '2026-11-05T11:59:00.000Z', drainCutoff: '2026-11-05T11:59:00.000Z' },
        }),
      },
      owners: ['uid'],
      aheadMs: 0,
      startedAt: 0,
    },
    ports: { clock: { now: () => wallClock }, store: { ...documentsIn(new Map()), checkLock: async () => undefined } },
    session: { talos: ({ name }: { name: string }, work: (client: unknown) => unknown) => work(clientOf(name)) },
    render: () => 'after',
    deadline: 30_000,
    time: { now: () => 0 },
  } as unknown as Actor;
}

/** Applies a config to several workers at once, and returns the combined outcome. */
async function told(answers: Readonly<Record<string, Answer>>): Promise<string> {
  const effect = { kind: 'apply-configs', machines: Object.keys(answers), stage: 'Accepting' } as const;
  return act(anActor(answers), effect).then(
    () => 'ok',
    (error: unknown) => outcomeOf(error),
  );
}

describe('applying a config to several workers at once', () => {
  it.each<[string, Record<string, Answer>, string]>([
    ['every worker accepted it', { w1: 'ok', w2: 'ok' }, 'ok'],
    ['one refused it', { w1: 'ok', w2: 'refused' }, 'refused'],
    ['one refused it and the reply of a later one was lost', { w1: 'refused', w2: 'lost' }, 'unknown'],
    ['the reply of one was lost and a later one refused it', { w1: 'lost', w2: 'refused' }, 'unknown'],
  ])('reports one outcome for the whole batch when %s', async (_what, answers, outcome) => {
    expect(await told(answers)).toBe(outcome);
  });

  it('fails with an error that names the node whose config cannot be rendered', async () => {
    const render: Actor['render'] = (_config, _changes, _stage, { where }) => {
      throw new Error(`${where}, line 3: no`);
    };

    await expect(
      act({ ...anActor({ w1: 'ok' }), render }, { kind: 'apply-config', machine: 'w1', stage: 'Accepting' }),
    ).rejects.toThrow('nothing was sent: the configuration of w1, line 3: no');
  });

  it('continues with the remaining workers after one worker rejects its config', async () => {
    const took: string[] = [];
    const actor = anActor({ w1: 'refused', w2: 'ok', w3: 'ok' }, 0, took);
    const effect = { kind: 'apply-configs', machines: ['w1', 'w2', 'w3'], stage: 'Accepting' } as const;

    await expect(act(actor, effect)).rejects.toThrow('w1');

    expect(took).toEqual(['w2', 'w3']);
  });
});

describe('the last step of an abort', () => {
  const effect = { kind: 'abandon', uncordon: ['cp2'] } as const;

  /** Builds a context for `act` in which cp2 is not listed. `removed` shows if the rotation record was removed. */
  function without(machinesIncomplete?: string) {
    const removed: string[] = [];
    const actor = anActor({ w1: 'ok' });
    const observation = { ...actor.observed.observation, machinesIncomplete };
    const removeRecord = async () => void removed.push('record');
    const state = { bundle, record: undefined, previous: undefined };
    const store = {
      ...documentsIn(new Map()),
      listOperations: async () => [],
      readState: async () => state,
      removeRecord,
    };
    const ports = { ...actor.ports, store };
    return {
      removed,
      actor: { ...actor, ports, observed: { ...actor.observed, state, observation } } as unknown as Actor,
    };
  }

  it('skips the uncordon of a node that has left the cluster', async () => {
    const { actor, removed } = without();

    await act(actor, effect);

    expect(removed).toEqual(['record']);
  });

  it('keeps a rotation record that does not belong to the aborted operation', async () => {
    const { actor, removed } = without();

    await act(actor, { kind: 'abandon', uncordon: [], keepsRecord: true });

    expect(removed).toEqual([]);
  });

  it('fails and keeps the rotation record if a node needs an uncordon but no API server lists the Nodes', async () => {
    const { actor, removed } = without('no API server listed the Nodes');

    await expect(act(actor, effect)).rejects.toThrow(
      'cp2 may still be cordoned and cannot be uncordoned: no API server listed the Nodes',
    );
    expect(removed).toEqual([]);
  });
});

describe('the storage evacuation step around a reboot', () => {
  const evacuationMarked = { caRotation: { evacuation: { machine: 'cp1' } } };

  /**
   * Builds a context for `act` whose evacuation hook records its calls and reports that it is still working. `spec` is
   * the operation's spec.
   */
  function evacuating(spec: object, hasHook = true, since = 0) {
    const asked: unknown[] = [];
    const ask = async (call: unknown) => {
      asked.push(call);
      return { outcome: 'NotYet', found: 'exit code 75: 2 replicas left' };
    };
    const node = { name: 'node-of-cp1' };
    const machine = { name: 'cp1', address: '10.0.0.1', role: 'controlplane', node };
    const actor = anActor({});
    return {
      asked,
      actor: {
        ...actor,
        observed: {
          ...actor.observed,
          machines: [machine],
          observation: { operation: { metadata: { name: 'rotate-1' }, spec } },
        },
        ports: { ...actor.ports, ...(hasHook ? { evacuation: { ask } } : {}) },
        time: { now: () => Date.UTC(2026, 10, 5, 12), since: () => since },
      } as unknown as Actor,
    };
  }

  it.each(['evacuate', 'readmit'] as const)('returns the result of one evacuation hook call (%s)', async (kind) => {
    const { actor, asked } = evacuating({ evacuationHook: '/opt/hook' });

    const result = await act(actor, { kind, machine: 'cp1' }, evacuationMarked);

    expect(asked).toEqual([
      {
        program: '/opt/hook',
        call: kind,
        machine: 'cp1',
        address: '10.0.0.1',
        node: 'node-of-cp1',
        operation: 'rotate-1',
      },
    ]);
    expect(result.patch.evacuation.answer).toEqual({
      outcome: 'NotYet',
      found: 'exit code 75: 2 replicas left',
      at: '2026-11-05T12:00:00.000Z',
    });
  });

  it("dates the evacuation hook's result after the start of this process, so that it is not mistaken for a previous process's result", async () => {
    const { actor } = evacuating({ evacuationHook: '/opt/hook' }, true, Date.UTC(2026, 10, 5, 12));

    const { patch } = await act(actor, { kind: 'evacuate', machine: 'cp1' }, evacuationMarked);

    expect(patch.evacuation.answer).toMatchObject({ at: '2026-11-05T12:00:00.001Z' });
  });

  it.each([
    ['the operation no longer has a hook', {}, true],
    ['this process cannot run hooks', { evacuationHook: '/opt/hook' }, false],
  ])('fails with the outcome "refused" if %s', async (_what, spec, hasHook) => {
    const { actor } = evacuating(spec, hasHook);

    const outcome = await act(actor, { kind: 'evacuate', machine: 'cp1' }).catch(outcomeOf);

    expect(outcome).toBe('refused');
  });

  it('does not call the evacuation hook as part of a cordon or an uncordon', async () => {
    const { actor, asked } = evacuating({ evacuationHook: '/opt/hook' });
    const kube = async () => undefined;
    const session = { anyKube: kube } as unknown as Actor['session'];
    const state = { bundle: {}, record: undefined } as unknown as Actor['observed']['state'];

    await act({ ...actor, session }, { kind: 'cordon', machine: 'cp1' });
    await act({ ...actor, session, observed: { ...actor.observed, state } }, { kind: 'uncordon', machine: 'cp1' });

    expect(asked).toEqual([]);
  });
});

describe('a drain or a cordon', () => {
  /** Builds a context for `act` whose API servers each fail after `tookMs`, and counts the requests for pods. */
  function slowly(tookMs: number) {
    const asked: string[] = [];
    const actor = anActor({ cp1: 'ok', cp2: 'ok' });
    let now = 0;
    const kube = async ({ name }: { name: string }, work: (client: unknown) => unknown) => {
      const request = async () => {
        asked.push(name);
        now += tookMs;
        throw new Error(`${name} does not answer`);
      };
      return work({ request, requestJson: request, list: request, get: request });
    };
    const machines = actor.observed.machines.map((each) => ({ ...each, role: 'controlplane' as const }));
    const time = { now: () => now };
    const ports = { ...actor.ports, clock: { now: () => now } };
    return {
      asked,
      actor: {
        ...actor,
        observed: { ...actor.observed, machines },
        session: {
          anyKube: (ask: { name: string }[], work: () => unknown) =>
            firstSuccess(
              ask.map((each) => () => kube(each, work)),
              undefined,
            ),
        },
        time,
        ports,
      } as unknown as Actor,
    };
  }

  it.each([
    ['drain', 10_000, ['cp2', 'cp1']],
    ['drain', 600_000, ['cp2']],
    ['cordon', 10_000, ['cp2', 'cp1']],
    ['cordon', 600_000, ['cp2']],
  ] as const)(
    'fails over to a second API server only if its deadline has not passed (a %s whose requests fail after %i ms)',
    async (kind, tookMs, expected) => {
      const { asked, actor } = slowly(tookMs);

      await expect(act(actor, { kind, machine: 'cp1' })).rejects.toThrow();
      expect(asked).toEqual(expected);
    },
  );
});

describe('a drain', () => {
  it('does not evict a replacement pod that tolerates the cordon, because the drain would never end', async () => {
    const pod = (name: string, creationTimestamp: string) =>
      aPod(name, { metadata: { creationTimestamp }, spec: { tolerations: [{ operator: 'Exists' }] } });
    const items = [pod('before', '2026-11-05T11:58:59Z'), pod('after', '2026-11-05T11:59:00Z')];
    const evicted: string[] = [];
    const request = async ({ path, method }: { readonly path: string; readonly method: string }) => {
      if (method === 'POST') evicted.push(path);
      return { metadata: {}, items };
    };
    const actor = anActor({ cp1: 'ok' });
    const session = {
      anyKube: async (_machine: unknown, work: (client: unknown) => unknown) => work({ request }),
      drainHeld: new Map(),
    };
    const machines = actor.observed.machines.map((each) => ({ ...each, role: 'controlplane' as const }));

    await act({ ...actor, session, observed: { ...actor.observed, machines } } as unknown as Actor, {
      kind: 'drain',
      machine: 'cp1',
    });

    expect(evicted).toEqual(['/api/v1/namespaces/default/pods/before/eviction']);
  });
});

describe('a node with a staged or trial config', () => {
  const effect = { kind: 'apply-config', machine: 'w1', stage: 'Accepting' } as const;

  /** Builds a context for `act` whose worker has the config `kept` saved for its next boot, and records applies. */
  function keeping(kept: string, isSaving?: true) {
    const took: string[] = [];
    const actor = anActor({ w1: 'ok' }, 0, took);
    const [w1] = actor.observed.observation.machines;
    const talos = {
      known: true,
      value: { ...(w1?.talos.known && w1.talos.value), keptDigest: digestOf(kept), isSaving },
    };
    const observation = { ...actor.observed.observation, machines: [{ ...w1, talos }] };
    return { took, actor: { ...actor, observed: { ...actor.observed, observation } } as unknown as Actor };
  }

  it('is not sent a config, because an apply would overwrite the staged one or persist the trial', async () => {
    const { actor, took } = keeping('staged by somebody');

    await expect(act(actor, effect)).rejects.toThrow('nothing was sent: w1 has a staged or trial config');
    await expect(act(actor, { kind: 'revert-config', machine: 'w1', to: 'Before' })).rejects.toThrow('staged or trial');
    expect(took).toEqual([]);
  });

  it('is sent the new config once its saved and running configs match', async () => {
    const { actor, took } = keeping('before');

    await act(actor, effect);

    expect(took).toEqual(['w1']);
  });

  it("can still be rolled back if its saved and running configs differ only because Ichor's last apply is not yet on disk", async () => {
    const { actor, took } = keeping('older', true);

    await act(actor, { kind: 'revert-config', machine: 'w1', to: 'Before' });
    await act(actor, { kind: 'revert-config', machine: 'w1', to: 'Accepting' });

    expect(took).toEqual(['w1', 'w1']);
  });
});

describe('applying a config some time after the health check of the node', () => {
  const effect = { kind: 'apply-config', machine: 'w1', stage: 'Accepting' } as const;

  /** Builds an observation that began `agoMs` milliseconds ago. */
  function seen(agoMs: number) {
    const took: string[] = [];
    const actor = anActor({ w1: 'ok' }, agoMs, took);
    const observed = { ...actor.observed, startedAt: 0 };
    return {
      took,
      actor: { ...actor, observed, deadline: agoMs + 30_000, time: { now: () => agoMs } } as unknown as Actor,
    };
  }

  it('fails and sends nothing if the health check is more than a minute old', async () => {
    const { actor, took } = seen(60_001);

    await expect(act(actor, effect)).rejects.toThrow(
      'the health check for changing w1 is 60 s old, because a node or an API server was slow, or this process was suspended; nothing was sent',
    );
    expect(took).toEqual([]);
  });

  it('goes ahead if the health check is at most a minute old', async () => {
    const { actor, took } = seen(60_000);

    await act(actor, effect);

    expect(took).toEqual(['w1']);
  });
});

describe("a clock jump on Ichor's host between a node's health check and a config apply", () => {
  const effect = { kind: 'apply-config', machine: 'w1', stage: 'Accepting' } as const;

  it('prevents the apply if the jump suggests that the host was suspended', async () => {
    await expect(act(anActor({ w1: 'ok' }, 3_600_000), effect)).rejects.toThrow(
      'this host was suspended for 3600 s, or its clock was set, since w1 was observed; nothing was sent',
    );
  });

  it.each([-3_600_000, 5_000])('allows the apply if the jump is a clock correction of %i ms', async (wallClock) => {
    await expect(act(anActor({ w1: 'ok' }, wallClock), effect)).resolves.toBeUndefined();
  });
});
