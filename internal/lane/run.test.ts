import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { aLane } from '../../test/builders/lane.ts';
import { type LaneReport, NotDone, type Step } from './model.ts';
import { assertNoSecrets, reportText } from './report.ts';
import { runLane } from './run.ts';
import { handOff } from './steps/hand-off.ts';

const reads: Step = {
  id: 'reads',
  title: 'Read something',
  async run(_context, checks) {
    checks.that('it is there', true, 'yes');
  },
};

function disturbing(id: string, step: Partial<Step> = {}): Step {
  return { ...reads, id, disturbs: 'reboots', ...step };
}

async function run(steps: readonly Step[], consent = true, more = {}): Promise<LaneReport> {
  const { context } = aLane(async () => 0);
  return runLane({
    context: { ...context, ...more },
    steps,
    cluster: { name: 'prod', endpoint: 'https://prod:6443' },
    ichorVersion: '1.2.3',
    consent: async () => consent,
  });
}

function outcomes(report: LaneReport): string[] {
  return report.steps.map(({ id, outcome, why }) => `${id} ${outcome}${why === undefined ? '' : `: ${why}`}`);
}

describe('running the steps of `ichor cluster verify`', () => {
  it('passes if every check of every step passes', async () => {
    const report = await run([reads, disturbing('rotates', { needs: ['reads'] })]);

    assert.equal(report.outcome, 'passed');
    assert.deepEqual(outcomes(report), ['reads passed', 'rotates passed']);
    assert.deepEqual(report.steps[0]?.checks, [{ what: 'it is there', ok: true, found: 'yes' }]);
  });

  it('skips disruptive steps after a step fails, but still runs non-disruptive steps', async () => {
    const failing = disturbing('rotates', {
      async run(_context, checks) {
        checks.that('it ends well', false, 'exit code 7');
      },
    });

    const report = await run([reads, failing, disturbing('again'), { ...reads, id: 'tidies', needs: ['rotates'] }]);

    assert.equal(report.outcome, 'failed');
    assert.deepEqual(outcomes(report), [
      'reads passed',
      'rotates failed',
      'again not-done: the step rotates failed; the cluster is left as it is for inspection',
      'tidies passed',
    ]);
  });

  it("fails a step that throws, with the error's message as the reason", async () => {
    const broken = { ...reads, run: () => Promise.reject(new Error('cp1 does not answer')) };

    assert.deepEqual(outcomes(await run([broken])), ['reads failed: cp1 does not answer']);
  });

  it('restores the endpoints, deletes its ConfigMap and reports no failure after Ctrl-C', async () => {
    const ctrlC = new AbortController();
    const { context } = aLane(async () => {
      ctrlC.abort();
      return 130;
    });
    await context.readings.createConfigMap('test', 'test');
    let endpoints = ['a', 'b', 'c'];
    async function changeEndpoints(change) {
      const previous = endpoints;
      endpoints = change(previous);
      return previous;
    }

    const report = await run([handOff, reads], true, {
      ...context,
      changeEndpoints,
      memory: { configMap: 'test' },
      interrupted: ctrlC.signal,
    });

    assert.deepEqual(outcomes(report), ['hand-off not-done: interrupted', 'reads not-done: interrupted']);
    assert.deepEqual(endpoints, ['a', 'b', 'c']);
    assert.equal(await context.readings.readConfigMap('test'), undefined);
  });

  it('reports the run as incomplete if a step cannot be done on this cluster', async () => {
    const impossible = { ...reads, run: () => Promise.reject(new NotDone('one control plane')) };

    const report = await run([impossible]);

    assert.deepEqual([report.outcome, outcomes(report)], ['incomplete', ['reads not-done: one control plane']]);
  });

  it('reports a step that missed a state as incomplete, and runs the steps that need it', async () => {
    const hasty = disturbing('rotates', {
      async run(_context, checks) {
        checks.that('it ends well', true, 'yes');
        checks.missed('both CAs', 'too late');
      },
    });

    const report = await run([hasty, disturbing('again', { needs: ['rotates'] })]);

    assert.equal(report.outcome, 'incomplete');
    assert.deepEqual(outcomes(report), ['rotates not-done: not observed: both CAs (too late)', 'again passed']);
    assert.match(reportText(report), /\(#rotates\) \| Read something \| incomplete/);
  });

  it('skips a disruptive step that the user does not confirm, and the steps that depend on it', async () => {
    const report = await run([reads, disturbing('rotates'), { ...reads, id: 'looks', needs: ['rotates'] }], false);

    assert.deepEqual(outcomes(report), [
      'reads passed',
      'rotates not-done: not confirmed',
      'looks not-done: the step rotates was skipped',
    ]);
  });
});

describe('the Markdown report of `ichor cluster verify`', () => {
  it('lists the nodes, the result of each step and check, and measurements such as the reboot count', async () => {
    const step: Step = {
      ...reads,
      async run(_context, checks) {
        checks.that('no etcd loses a member', false, 'cp2: b | c');
        checks.figure('reboots', 6);
      },
    };

    const lines = reportText(await run([step])).split('\n');

    for (const line of [
      '# Verification on a cluster: FAILED',
      'Cluster prod at https://prod:6443.',
      '| cp1 | controlplane | v1.14.1 | v1.36.3 |',
      '| [reads](#reads) | Read something | FAILED | 0 s |',
      '| **no** | no etcd loses a member | cp2: b \\| c |',
      '- reboots: 6',
    ]) {
      assert.ok(lines.includes(line), lines.join('\n'));
    }
  });

  it('says that a lab is simulated', async () => {
    const report = await run([reads], true, { machines: [{ name: 'cp1', address: '127.77.1.11' }] });

    assert.equal(report.cluster.simulated, true);
    assert.match(reportText(report), /^# Verification on a simulated cluster: passed/);
  });

  it('is refused if it would contain key material, with an error that does not quote the key', () => {
    for (const text of ['-----BEGIN EC PRIVATE KEY-----', 'AGE-SECRET-KEY-1ABC', 'found: dG9rZW4=']) {
      assert.throws(() => assertNoSecrets(text, ['dG9rZW4=']), {
        message: 'the report would hold key material and was not written; please report this',
      });
    }
    assert.doesNotThrow(() => assertNoSecrets('found: yes', ['dG9rZW4=', '']));
  });
});
