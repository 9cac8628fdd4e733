import { describe, expect, it } from 'vitest';
import { API_VERSION, pendingStatus, type TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { clockErrorMs, clockJump, createOperationTime } from './operation-time.ts';

const NOON = Date.UTC(2026, 10, 5, 12);

/** A clock whose wall time and monotonic time the test sets separately. */
function aClock(): Clock & { wall: number; passed: number } {
  const clock = {
    wall: NOON,
    passed: 500,
    now: () => clock.wall,
    monotonic: () => clock.passed,
    sleep: () => Promise.resolve(),
  };
  return clock;
}

function anOperation(status: Partial<TalosOperation['status']> = {}): TalosOperation {
  return {
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: {
      name: 'rotate',
      uid: 'uid-1',
      generation: 1,
      resourceVersion: '1',
      creationTimestamp: '2026-11-05T12:00:00.000Z',
      finalizers: [],
      annotations: {},
    },
    spec: { type: 'CARotation', paused: false, restartWorkloads: 'Never', previousBundle: 'Remove' },
    status: { ...pendingStatus(), ...status },
  };
}

describe('the clock that times the waits of an operation', () => {
  it('keeps the time at which the operation was first observed, even after the wall clock jumps', () => {
    const clock = aClock();
    const time = createOperationTime(clock);
    time.now(anOperation());
    clock.passed += 5_000;
    clock.wall += 3_600_000;

    expect(time.since(anOperation())).toBe(NOON);
    expect(time.now(anOperation())).toBe(NOON + 5_000);
  });

  it('starts at the wall clock time', () => {
    expect(createOperationTime(aClock()).now(anOperation())).toBe(NOON);
  });

  it.each([
    ['back', -3_600_000],
    ['forward', 3_600_000],
  ])('is unaffected when the wall clock is set %s by an hour', (_name, jump) => {
    const clock = aClock();
    const time = createOperationTime(clock);
    time.now(anOperation());

    clock.wall += jump + 2_000;
    clock.passed += 2_000;

    expect(time.now(anOperation())).toBe(NOON + 2_000);
  });

  it("starts no earlier than the timestamps in the operation's conditions, even if the wall clock is behind them", () => {
    const condition = {
      type: 'AggregatorAccepted' as const,
      status: 'True' as const,
      reason: 'SettlingAggregator' as const,
      message: '',
      lastTransitionTime: '2026-11-05T13:00:00.000Z',
    };

    const time = createOperationTime(aClock());

    expect(time.now(anOperation({ conditions: [condition] }))).toBe(Date.UTC(2026, 10, 5, 13));
  });

  it('starts no earlier than the time of the last evacuation hook result, even if the wall clock was set back since', () => {
    const status = pendingStatus();
    const answer = { outcome: 'Done' as const, found: 'exit code 0', at: '2026-11-05T13:00:00.000Z' };
    const evacuation = { machine: 'cp1', call: 'evacuate' as const, since: '2026-11-05T12:59:00.000Z', answer };

    const time = createOperationTime(aClock());

    expect(time.now(anOperation({ caRotation: { ...status.caRotation, evacuation } }))).toBe(Date.UTC(2026, 10, 5, 13));
  });

  it("does not jump ahead to a future deadline that is stored in the operation's status", () => {
    const status = pendingStatus();
    const inFlight = [{ machine: 'cp1', call: 'apply' as const, bootID: 'b', deadline: '2026-11-05T12:00:30.000Z' }];

    const time = createOperationTime(aClock());

    expect(time.now(anOperation({ caRotation: { ...status.caRotation, inFlight } }))).toBe(NOON);
  });
});

describe("the estimated clock error of Ichor's host", () => {
  const jumped = (clockJumpMs) => anOperation({ caRotation: { ...pendingStatus().caRotation, clockJumpMs } });
  const nodes = (...ahead) =>
    ahead.map((clockAheadMs) => ({ node: { known: true, value: { ready: true, clockAheadMs } } }));

  it("is written to the operation's status only when the clock jumps forward", () => {
    expect(clockJump(anOperation(), 3_600_000)).toEqual({ clockJumpMs: 3_600_000 });
    expect([clockJump(anOperation(), 4_000), clockJump(jumped(3_600_000), 0)]).toEqual([undefined, undefined]);
  });

  it("equals the clock jump recorded in the operation's status, or the host's lead over the clocks of all nodes", () => {
    expect(clockErrorMs(jumped(3_600_000), nodes(0, 0))).toBe(3_600_000);
    expect(clockErrorMs(anOperation(), nodes(-600_000, -590_000))).toBe(590_000);
    expect(clockErrorMs(anOperation(), nodes(-600_000, -9_000))).toBe(0);
  });
});
