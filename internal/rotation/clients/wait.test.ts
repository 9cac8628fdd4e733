import { describe, expect, it } from 'vitest';
import { type ClientStatus, type ClientsStatus, MAX_NAMED_CLIENTS } from '../../../api/v1alpha1/clients.ts';
import type { OperationStage, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { ago, anObservation, anOperation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { trustIsKnown } from '../access/gate.ts';
import { decide } from '../decide.ts';
import type { Activity, Use } from './model.ts';
import { oldCredentialUse } from './report.ts';
import { bounded, summarize } from './summary.ts';
import { awaitClients } from './wait.ts';

const NAME = 'admin/kubectl@192.0.2.7';
const WAIT = { waitForClientsSeconds: 600 };

function aClient(secondsAgo: number, client: Partial<ClientStatus> = {}): ClientStatus {
  const times = { firstSeen: ago(9_000), lastSeen: ago(secondsAgo), lastOldUse: ago(secondsAgo) };
  return { name: NAME, api: 'kubernetes', credential: 'certificate', state: 'old', ...times, ...client };
}

function aSummary(list: ClientStatus[], summary: Partial<ClientsStatus> = {}): ClientsStatus {
  return { covered: { from: ago(9_000), to: ago(0) }, total: list.length, list, limits: [], ...summary };
}

function waitBefore(next: OperationStage, clients: ClientsStatus | undefined, options: ObservationOptions = {}) {
  return awaitClients({ ...anObservation({ ...options, spec: { ...WAIT, ...options.spec } }), clients }, next)?.message;
}

describe('awaitClients, which delays a rotation while clients use old credentials,', () => {
  it('waits until no old credential has been used for the requested time', () => {
    expect(waitBefore('Dropping', aSummary([aClient(599)]))).toBe(
      `waiting for clients that recently used an old credential: ${NAME}; at least 1 s before Dropping`,
    );
    expect(waitBefore('Dropping', aSummary([aClient(600)]))).toBeUndefined();
    expect(waitBefore('Dropping', aSummary([aClient(100, { state: 'switched' })]))).toContain('500 s');
  });

  it('waits for clients with old certificates before Issuing, and with old tokens only before Dropping', () => {
    const token = aSummary([aClient(1, { credential: 'token' })]);

    expect(waitBefore('Issuing', aSummary([aClient(1)]))).toContain(NAME);
    expect(waitBefore('Issuing', token)).toBeUndefined();
    expect(waitBefore('Dropping', token)).toContain(NAME);
  });

  it.each<[string, OperationStage, ObservationOptions]>([
    ['a waived client', 'Dropping', { spec: { waivedClients: ['admin/kubectl'] } }],
    ['an operation that did not ask', 'Dropping', { spec: { waitForClientsSeconds: 0 } }],
    ['a CA that no client holds', 'Dropping', { targets: ['etcd'] }],
    ['a stage that cuts nobody off', 'Finalizing', {}],
  ])('causes no delay for %s', (_, next, options) => {
    expect(waitBefore(next, aSummary([aClient(1)]), options)).toBeUndefined();
  });

  it('keeps waiting if the API access logs are missing, too short, out of date or show too many clients', () => {
    const problem = 'The apid log of w1 is unreadable.';

    expect(waitBefore('Issuing', undefined)).toContain('reading the logs');
    expect(waitBefore('Issuing', { total: 0, list: [], limits: [problem], problem })).toContain(problem);
    expect(waitBefore('Issuing', aSummary([], { covered: { from: ago(60), to: ago(0) } }))).toContain('540 s');
    expect(waitBefore('Issuing', aSummary([], { covered: { from: ago(9_000), to: ago(301) } }))).toBeDefined();
    expect(
      waitBefore('Issuing', aSummary([], { covered: { from: ago(9_000), to: ago(2) } }), { watchedMs: 1 }),
    ).toBeDefined();
    expect(waitBefore('Issuing', aSummary([], { unlistedUseAt: ago(1) }))).toContain('too many clients');
  });

  it('holds the rotation in an otherwise finished Issuing stage while a client uses an old credential', () => {
    const observation = anObservation({ stage: 'Issuing', spec: WAIT });

    expect(decide({ ...observation, clients: aSummary([aClient(1)]) })).toMatchObject({
      kind: 'wait',
      reason: 'AwaitingClients',
    });
    expect(decide({ ...observation, clients: aSummary([]) })).toMatchObject({ effect: { stage: 'Dropping' } });
  });
});

describe('the summary of API clients in the status of an operation', () => {
  const time = (secondsAgo: number) => Date.parse(ago(secondsAgo));
  const aUse = (user: string, secondsAgo: number): Use => ({
    ...{ api: 'talos', user, credential: 'certificate', credentialId: '', agent: 'a', address: 'b', isOwn: false },
    ...{ firstSeen: time(secondsAgo), lastSeen: time(secondsAgo), requests: 1 },
  });
  const anActivity = (uses: Use[], from: number): Activity => ({
    ...{ uses, credentials: new Map(), overflow: undefined },
    coverage: [
      {
        node: 'cp1',
        api: 'talos',
        span: { from: time(from), to: time(0) },
        skippedLines: 0,
        lacksCredentials: false,
        isFiltered: false,
      },
    ],
  });
  const withStatus = (clients: ClientsStatus): TalosOperation => {
    const operation = anOperation();
    return { ...operation, status: { ...operation.status, clients } };
  };

  it('keeps the clients seen before Ichor restarted, and extends the period covered by logs only if there is no gap', () => {
    const operation = withStatus(aSummary([aClient(90)], { covered: { from: ago(5_000), to: ago(80) } }));

    expect(summarize(anActivity([aUse('os:reader', 5)], 80), operation)).toMatchObject({
      covered: { from: ago(5_000), to: ago(0) },
      list: [{ name: 'os:reader/a@b', state: 'old' }, { name: NAME }],
    });
    expect(summarize(anActivity([], 79), operation).covered?.from).toBe(ago(79));
  });

  it('names a log that could not be read', () => {
    const activity = anActivity([], 80);
    const coverage = activity.coverage.map((each) => ({ ...each, span: undefined, problem: 'timeout' }));

    expect(summarize(activity, anOperation()).problem).toBeUndefined();
    const { problem, gaps } = summarize({ ...activity, coverage }, anOperation());
    expect(problem).toMatch(/log of cp1 .*: timeout/);
    expect(gaps).toContain(problem);
  });

  it('is limited in length, and drops first the clients that the user chose not to wait for', () => {
    const uses = Array.from({ length: MAX_NAMED_CLIENTS + 1 }, (_, index) => aUse(`u${index}`, index));
    const stored = bounded(summarize(anActivity(uses, 99), anOperation({ spec: { waivedClients: ['u0/a'] } })));

    expect(stored.total).toBe(MAX_NAMED_CLIENTS + 1);
    expect(stored.list.map(({ name }) => name)).toEqual(uses.slice(1).map(({ user }) => `${user}/a@b`));
  });

  it('reports the clients that used old credentials during the rotation, with previously unseen clients first', () => {
    const list = [
      aClient(10),
      aClient(20, { name: 'stranger', firstSeen: ago(20) }),
      aClient(8_000, { name: 'before' }),
    ];
    const operation = withStatus(aSummary(list, { covered: { from: ago(60), to: ago(0) } }));

    expect(oldCredentialUse({ operation })).toMatchObject({
      total: 2,
      clients: [{ name: 'stranger' }, { name: NAME }],
      limits: [expect.stringContaining('do not cover the whole rotation')],
      isPartial: true,
    });
  });
});

it('a rotation blocks if a node trusts a CA that is in neither the bundle nor keepTrusted, or has an unreadable config', () => {
  const items = [
    { kind: 'trusted-ca', name: '0123456789abcdef', detail: 'talos CA, accepted on w1' },
    { kind: 'cluster-admin', name: 'User guest', detail: '' },
  ] as const;
  const kept = anOperation({ spec: { keepTrusted: [items[0].name] } });
  const unread = [{ kinds: ['trusted-ca'], message: 'the machine config of w2: timeout' }] as const;

  expect(trustIsKnown({ operation: anOperation(), access: { items, unread: [] } })?.message).toBe(
    'trusted, but not in the bundle: 0123456789abcdef (talos CA, accepted on w1)',
  );
  expect(trustIsKnown({ operation: kept, access: { items, unread: [] } })).toBeUndefined();
  expect(trustIsKnown({ operation: kept, access: { items, unread } })?.message).toContain('w2');
});
