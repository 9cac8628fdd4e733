import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import { aCliEnvironment } from '../../test/builders/cli.ts';
import { createManualClock } from '../../test/builders/manual-clock.ts';
import { anObservation } from '../../test/builders/rotation.ts';
import { DEFAULT_SETTINGS } from '../rotation/context.ts';
import { notes } from '../rotation/notes.ts';
import { copyAnnotations } from '../rotation/owner-steps/copies.ts';
import { planFor } from '../rotation/plan.ts';
import { handOffLines } from './credentials/hand-off-text.ts';
import { createOutput } from './output.ts';
import { createProgress } from './progress/follow.ts';
import { planText, recapText } from './rotate/plan-text.ts';

const TERMINAL = { isTerminal: true, size: { columns: 80, rows: 24 } };

function many(what, count) {
  return Array.from({ length: count }, (_, at) => `${what} ${at}: ${'it takes several rows to say. '.repeat(7)}End.`);
}

function aPlan(options, more = {}) {
  const observation = anObservation({ stage: 'Pending', ...options });
  const value = { ...planFor(observation, DEFAULT_SETTINGS, {}), lastBackupAt: null, ...more };
  return { value, observation, spec: observation.operation.spec, podsToRestart: [], workloads: [] };
}

describe('output that is longer than the screen', () => {
  it.each([true, false])('has a plan with its title first and each warning once, last (leak: %s)', (compromised) => {
    const warnings = many('Risk', 30);
    const found = notes('risk', { text: 'For every cluster.', isGeneral: true }, ...warnings);
    const plan = aPlan({ targets: ['talos', 'etcd'], workers: 60 }, { compromised, notes: found });

    const text = planText(plan, { verbose: false });

    expect(text).toMatch(/^Plan: rotate talos, etcd.*\n {2}Accepting /);
    expect(text.split('\nWarnings:\n')[1]).toBe(
      `${warnings.map((each) => `  - ${each}\n`).join('')}Last etcd backup: none by Ichor. To take one, run: ichor etcd backup now`,
    );
    for (const { address } of compromised ? plan.value.nodes : []) expect(text).toContain(`${address} `);
    expect(planText(plan, { verbose: true })).toContain('For every cluster.');
  });

  it.each([1, 3])('has a recap that says if the whole API goes down (%i control planes)', (controlPlanes) => {
    const text = recapText(aPlan({ targets: ['etcd'], controlPlanes }));

    expect(text).toMatch(/^In short: rotate etcd\. About \d/);
    expect(/The Kubernetes API is down for about \d/.test(text)).toBe(controlPlanes === 1);
  });

  it('has the same hand-off on a terminal and in a pipe, with its steps last', () => {
    const target = { kind: 'directory', files: { path: (name) => `/prod/${name}` } };
    const names = Array.from({ length: 20 }, (_, at) => `${'long-'.repeat(12)}/name-${at}`);
    const operation = {
      ...anObservation({ stage: 'AwaitingCredentials' }).operation,
      metadata: { annotations: copyAnnotations({ names, isComplete: true }) },
      spec: { rotation: { compromised: true } },
    };

    const [onTerminal, inPipe] = [TERMINAL, {}].map((options) =>
      handOffLines({ output: createOutput(aCliEnvironment(options).environment, 'text') }, target, { operation }),
    );

    expect(onTerminal).toEqual(inPipe);
    expect(inPipe.join('\n')).toMatch(/hand-off:\n {2}- Do not wait long.*\n {2}- Give the new.*\n.*name-19\..*$/);
  });

  it.each([
    [{}, 2, /Cause 0.*1\. Remedy 0:.*2\. Remedy 1:.*End\.$/s],
    [{}, 8, /Cause 0.*Remedy 0:[^:]*End\.\nFor the other ways out, run: ichor operation explain$/s],
    [{ NO_COLOR: '1' }, 8, /Cause 0.*1\. Remedy 0:.*8\. Remedy 7:.*End\.$/s],
  ])('has a block with its cause, and then the best remedy (%o, %i remedies)', (env, count, expected) => {
    const { environment, printed } = aCliEnvironment({ ...TERMINAL, env });
    const observation = anObservation({ stage: 'Issuing', targets: ['talos'], workers: 60 });
    const remedies = many('Remedy', count).map((description) => ({ action: 'fix', description }));
    const operation = { ...observation.operation, status: { ...observation.operation.status, remedies } };
    const decision = { kind: 'blocked', reason: 'MachineUnknown', message: many('Cause', 20).join(' ') };

    createProgress(createOutput(environment, 'text'), createManualClock()).look({ operation, observation, decision });

    expect(stripVTControlCharacters(printed.stdout).trimEnd()).toMatch(expected);
  });
});
