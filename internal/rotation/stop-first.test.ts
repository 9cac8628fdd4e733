import { describe, expect, it } from 'vitest';
import { anObservation } from '../../test/builders/rotation.ts';
import { decide } from './decide.ts';

/** The next decision, with these fields in the reading of every control plane. */
function decideWith(fields, targets = ['kubernetes-aggregator']) {
  const observation = anObservation({ stage: 'Issuing', stands: 'Accepting', status: { applied: [] }, targets });
  const machines = observation.machines.map((each) =>
    each.role === 'worker' ? each : { ...each, talos: { known: true, value: { ...each.talos.value, ...fields } } },
  );
  return decide({ ...observation, machines });
}

const POD = { apiServers: ['c1'], apiServerPods: ['p1'] };

describe('the stop before an apply', () => {
  it('names the container, and its pod is recorded', () => {
    expect(decideWith(POD)).toMatchObject({
      effect: { kind: 'apply-config', machine: 'cp1' },
      stop: { machine: 'cp1', container: 'c1', delayMs: 0 },
      mark: { applied: [{ machine: 'cp1', apiServerInstance: 'c1', apiServerPod: 'p1' }] },
    });
  });

  it('is skipped if Talos does not report the pod', () => {
    const decision = decideWith({});

    expect([decision.effect.kind, decision.stop]).toEqual(['apply-config', undefined]);
  });

  it("waits for the user's shutdown delay", () => {
    expect(decideWith({ ...POD, shutdownDelayMs: 5_000 }).stop.delayMs).toBe(5_000);
  });

  it('is left to the kubelet if it would cut that delay short', () => {
    const decision = decideWith({ ...POD, shutdownDelayMs: 20_000 });

    expect([decision.effect.kind, decision.stop]).toEqual(['apply-config', undefined]);
  });
});
