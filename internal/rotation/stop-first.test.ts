import { describe, expect, it } from 'vitest';
import { anObservation, NOW } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';

/** Runs `decide` with these fields added to the Talos state of every control plane. */
function decideWith(fields, more = {}) {
  const status = { applied: [], ...more };
  const observation = anObservation({
    stage: 'Issuing',
    stands: 'Accepting',
    status,
    targets: ['kubernetes-aggregator'],
  });
  const machines = observation.machines.map((each) =>
    each.role === 'worker' ? each : { ...each, talos: { known: true, value: { ...each.talos.value, ...fields } } },
  );
  return decide({ ...observation, machines });
}

const POD = { apiServers: ['c1'], apiServerPods: ['p1'] };

describe('stopping kube-apiserver before a config apply that restarts it', () => {
  it('stops the running container, and records the container and its pod in the status', () => {
    expect(decideWith(POD)).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp1' },
      stop: { machine: 'cp1', container: 'c1', delayMs: 0 },
      mark: { applied: [{ machine: 'cp1', apiServerInstance: 'c1', apiServerPod: 'p1' }] },
    });
  });

  it('is skipped if Talos does not report the kube-apiserver pod', () => {
    const decision = decideWith({});

    expect([decision.effect.kind, decision.stop]).toEqual(['apply-config', undefined]);
  });

  it('honours the shutdown delay that the user configured for kube-apiserver', () => {
    expect(decideWith({ ...POD, shutdownDelayMs: 5_000 }).stop.delayMs).toBe(5_000);
  });

  it('is left to the kubelet if the configured shutdown delay is longer than Ichor can wait', () => {
    const decision = decideWith({ ...POD, shutdownDelayMs: 20_000 });

    expect([decision.effect.kind, decision.stop]).toEqual(['apply-config', undefined]);
  });
});

describe('after a control plane has given up the virtual IP', () => {
  const ADDRESS = '192.0.2.10';
  const virtualIpMove = { machine: 'cp3', requestedAt: new Date(NOW).toISOString(), addresses: [ADDRESS] };
  const withAddresses = (configured, held) => ({
    ...POD,
    virtualIp: { configured, held, isPinned: true, usesCloudApi: true },
  });

  it('Ichor stops no API server until a node takes over the virtual IP, and blocks if no node does', () => {
    const waits = [{ cause: 'VirtualIpLost', until: new Date(NOW).toISOString() }];
    const lost = withAddresses([ADDRESS], []);

    expect(decideWith(lost, { virtualIpMove, waits: [] })).toMatchObject({ kind: 'wait', reason: 'VirtualIpLost' });
    expect(decideWith(lost, { virtualIpMove, waits })).toMatchObject({
      kind: 'blocked',
      message: expect.stringMatching(/192.0.2.10 since cp3 gave it up.*token/),
    });
  });

  it('Ichor stops the next API server only when clients of the virtual IP have had time to reconnect', () => {
    const held = withAddresses([ADDRESS], [ADDRESS]);
    const movedAgo = (ms) => decideWith(held, { virtualIpMovedAt: new Date(NOW - ms).toISOString() });

    expect(decideWith(held, { virtualIpMove }).after.virtualIpMovedAt).toBe(virtualIpMove.requestedAt);
    expect(movedAgo(23_000)).toMatchObject({ kind: 'wait', message: expect.stringContaining('reconnect') });
    expect(movedAgo(35_000)).toMatchObject({ stop: { kind: 'stop-api-server' } });
  });

  it.each([
    ['has a holder', withAddresses([ADDRESS], [ADDRESS])],
    ['has a holder, and another one never had any', withAddresses([ADDRESS, '192.0.2.11'], [ADDRESS])],
    ['was removed from the configs', POD],
  ])('the config rollout continues if the virtual IP %s', (_what, fields) => {
    expect(decideWith(fields, { virtualIpMove })).toMatchObject({ effect: { kind: 'apply-config' } });
  });
});
