import assert from 'node:assert/strict';
import { stripVTControlCharacters } from 'node:util';
import { describe, it } from 'vitest';
import { adviceFor, TARGETS } from '../../../api/v1alpha1/index.ts';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { anObservation, wasTold } from '../../../test/builders/rotation.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import type { Decision } from '../../rotation/decision.ts';
import { planFor } from '../../rotation/plan.ts';
import { wrap } from '../layout/wrap.ts';
import { createOutput } from '../output.ts';
import { createEstimator } from './estimate.ts';
import { createProgress } from './follow.ts';
import { type Look, type Picture, pictureOf } from './picture.ts';
import { duration, renderPicture } from './render.ts';

function aLook(
  message: string,
  options: Parameters<typeof anObservation>[0] = {},
  kind: 'wait' | 'blocked' = 'wait',
): Look {
  const observation = anObservation(options);
  const decision: Decision = { kind, reason: 'ProvingMachine', message, awaits: message, recheckAfterMs: 1_500 };
  return { operation: observation.operation, observation, decision };
}

describe('rotation progress printed as plain lines', () => {
  it('prints each new message once, and the stage when it changes', () => {
    const { environment, printed } = aCliEnvironment();
    const progress = createProgress(createOutput(environment, 'text'), createManualClock());

    progress.look(aLook('cp1: waiting for its kube-apiserver, 3 s so far'));
    progress.look(aLook('cp1: waiting for its kube-apiserver, 5 s so far'));
    progress.look(aLook('cp2 does not answer', { stage: 'Issuing' }, 'blocked'));
    progress.end();

    assert.equal(
      printed.stdout,
      `12:00:00Z stage Accepting, about 3 min 23 s left
12:00:00Z   cp1: waiting for its kube-apiserver, 3 s so far
12:00:00Z stage Issuing, about 2 min 9 s left
12:00:00Z   blocked, ProvingMachine: cp2 does not answer
12:00:00Z     ${adviceFor('ProvingMachine')}
`,
    );
  });

  it('goes to standard error if the output format is JSON', () => {
    const { environment, printed } = aCliEnvironment();
    const progress = createProgress(createOutput(environment, 'json'), createManualClock());

    progress.say('hello');

    assert.deepEqual(printed, { stdout: '', stderr: 'hello\n' });
  });

  it('replaces the live display on a terminal if NO_COLOR is set', () => {
    const { environment, printed } = aCliEnvironment({ isTerminal: true, env: { NO_COLOR: '1' } });

    const progress = createProgress(createOutput(environment, 'text'), createManualClock());

    // The live display moves the cursor only when it draws for the second time.
    progress.look(aLook('cp1: proving'));
    progress.look(aLook('cp2: proving'));

    assert.match(printed.stdout, /^12:00:00Z stage Accepting/);
    assert.ok(!printed.stdout.includes('\u001b'));
  });
});

describe('the live progress display on a terminal', () => {
  it('redraws in place, and keeps printed lines above itself', () => {
    const { environment, printed } = aCliEnvironment({ isTerminal: true });
    const progress = createProgress(createOutput(environment, 'text'), createManualClock());

    progress.look(aLook('first'));
    const lines = printed.stdout.split('\n').length - 1;
    printed.stdout = '';
    progress.say('a line that stays');

    assert.ok(
      printed.stdout.startsWith(`\r\u001b[${lines}A\u001b[0Ja line that stays\n`),
      JSON.stringify(printed.stdout),
    );
  });

  it('prints the advice for a blocked rotation last and does not redraw it, so that the user can copy the text', () => {
    const { environment, printed } = aCliEnvironment({ isTerminal: true });
    const progress = createProgress(createOutput(environment, 'text'), createManualClock());
    const advice = wrap(adviceFor('ProvingMachine'), 100);

    progress.look(aLook('cp2 is down, 3 min so far', {}, 'blocked'));
    assert.ok(printed.stdout.endsWith(`it resumes by itself once the cause is gone.\n${advice}\n`));
    printed.stdout = '';
    progress.look(aLook('cp2 is down, 4 min so far', {}, 'blocked'));

    assert.ok(printed.stdout.includes('4 min so far'));
    assert.ok(!printed.stdout.includes(advice) && !printed.stdout.includes('\u001b[0J'));
  });
});

describe('renderPicture, which draws the live progress display of a rotation', () => {
  const picture = pictureOf(
    aLook('cp2: waiting for a new kube-apiserver', {
      stage: 'Issuing',
      except: { cp3: { stands: 'Accepting' }, w1: { stands: 'Accepting' } },
      status: { applied: [wasTold('cp1', 'Issuing'), wasTold('cp2', 'Issuing')] },
    }),
  );
  const options = { columns: 100, color: false, elapsedMs: 190_000, leftMs: 240_000 };

  it('shows the stages, the nodes and the current step', () => {
    assert.deepEqual(renderPicture(picture, options), [
      'rotate-1: talos, kubernetes  3 min 10 s so far, about 4 min left',
      '✓ Accepting  ✓ AwaitingCredentials  ● Issuing  · Dropping  · Finalizing',
      '',
      '         Accepting    Issuing      Dropping',
      'cp1      ✓            ✓            ·',
      'cp2      ✓            ✓            ·',
      'cp3      ✓            ·            ·',
      'w1       ✓            ·            ·',
      '',
      'cp2: waiting for a new kube-apiserver',
    ]);
  });

  it('cuts a word or a row that is wider than the terminal', () => {
    const lines = renderPicture({ ...picture, message: 'a'.repeat(300) }, { ...options, columns: 40 });

    assert.equal(lines.at(-1), `  ${'a'.repeat(37)}…`);
    assert.equal(lines[1], '✓ Accepting ✓ AwaitingCredentials ● Iss…');
  });

  it.each([1, 12, 20, 30, 45, 59, 60, 61])('has no line that is wider than %i columns, coloured or not', (columns) => {
    for (const color of [false, true]) {
      const lines = renderPicture({ ...picture, message: 'm'.repeat(80) }, { ...options, columns, color });

      for (const text of lines) assert.ok(stripVTControlCharacters(text).length <= columns, JSON.stringify(text));
    }
  });

  it('fits the terminal height by omitting finished and waiting nodes first', () => {
    const nodes = ['done done done', 'done pending pending', 'done applied pending', 'done pending pending'].map(
      (cells, index) => ({ name: `m${index + 1}`, role: 'worker', cells: cells.split(' ') }),
    );
    const table = { ...picture.table, nodes };
    const drawn = (height: number) => renderPicture({ ...picture, table }, { ...options, rows: height });

    assert.deepEqual(drawn(10).slice(4, -2), [
      'm2       ✓            ·            ·',
      'm3       ✓            ◐ verifying  ·',
      '… and 2 more nodes',
    ]);
    assert.equal(drawn(10).length, 9);
    assert.equal(drawn(11).slice(4, -2).length, 4);
  });

  it.each([40, 80, 100, 120, 200])('keeps the time visible with nine targets at %i columns', (columns) => {
    const all = { ...picture, operation: 'rotate-20261229-132155', targets: TARGETS };

    assert.match(renderPicture(all, { ...options, columns })[0] ?? '', /3 min 10 s so far, about 4 min left$/);
  });

  it('wraps a long message between words, within the height of the terminal', () => {
    const long = { ...picture, message: 'word '.repeat(40).trim() };
    const drawn = (rows: number) => renderPicture(long, { ...options, columns: 80, rows });

    assert.equal(drawn(24).slice(9).join(' ').replaceAll(/ +/g, ' '), long.message);
    assert.deepEqual([drawn(10).length, drawn(10).at(-1)], [9, '  …']);
  });

  it('shows that the rotation is blocked', () => {
    assert.equal(
      renderPicture({ ...picture, isBlocked: true }, options).at(-1),
      'blocked: cp2: waiting for a new kube-apiserver',
    );
  });
});

describe('the estimate of the remaining time of a rotation', () => {
  const base = pictureOf(aLook('', { controlPlanes: 1, workers: 0, targets: ['talos'] }));
  const restartsLeft = (caRestart: number): Picture => ({ ...base, left: [{ caRestart, settleMs: 30_000 }] });

  it('starts from default durations and then uses measured ones', () => {
    const estimator = createEstimator();

    assert.equal(estimator.look(restartsLeft(3), 0), 3 * 23_000 + 30_000);
    assert.equal(estimator.look(restartsLeft(2), 100_000), 2 * 100_000 + 30_000);
  });

  it.each([[['talos']], [['etcd']], [['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator']]])(
    'starts at the time in the plan for %j, with its settings and the reboot time of past rotations',
    (targets) => {
      const look = aLook('', { stage: 'Pending', targets, workers: 7 });
      const settings = { ...DEFAULT_SETTINGS, aggregatorSettleMs: 500_000 };

      assert.equal(
        createEstimator({ rebootMs: 105_000 }).look(pictureOf(look, settings), 0),
        planFor(look.observation, settings, { rebootMs: 105_000 }).aboutMs,
      );
    },
  );

  it('adds the time left to wait for kubelets to replace old service account tokens', () => {
    assert.equal(createEstimator().look({ ...restartsLeft(0), reason: 'AwaitingTokens', waitMs: 600_000 }, 0), 630_000);
  });

  it.each([
    ['AwaitingCredentials', 200_000],
    ['Issuing', 0],
  ])('counts the wait for pods to reread ca.crt until it is over: %s', (stage, addedMs) => {
    const picture = pictureOf(aLook('', { stage, targets: ['kubernetes'] }));

    assert.equal(createEstimator({ rereadMs: 200_000 }).look(picture, 0), createEstimator().look(picture, 0) + addedMs);
  });

  it('excludes time spent waiting for the user', () => {
    const estimator = createEstimator();
    estimator.look({ ...restartsLeft(3), reason: 'AwaitingCredentials' }, 0);

    assert.equal(estimator.look(restartsLeft(2), 3_600_000), 2 * 23_000 + 30_000);
  });
});

describe('duration', () => {
  it.each([
    [0, '0 s'],
    [59_400, '59 s'],
    [60_000, '1 min'],
    [190_000, '3 min 10 s'],
    [3_900_000, '1 h 5 min'],
  ])('formats %d ms as %s', (ms, text) => {
    assert.equal(duration(ms), text);
  });
});

it('counts down the planned time of the restarts only while workloads restart', () => {
  const estimator = createEstimator({ restartTimes: { Accepting: 600_000 } });
  const stages = [{ name: 'Accepting', state: 'current' }];
  const reasons = ['ProvingMachine', 'RestartingWorkloads', 'RestartingWorkloads'];

  const left = reasons.map((reason, minute) => estimator.look({ stages, reason }, minute * 60_000));

  assert.deepEqual(left, [600_000, 600_000, 540_000]);
});
