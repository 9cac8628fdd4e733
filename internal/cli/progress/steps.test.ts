import { expect, it } from 'vitest';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { createOutput } from '../output.ts';
import { createStepPrinter, type ProgressStep } from './steps.ts';

/** Prints the steps ten seconds apart. Returns the lines after the stage heading, without their times. */
function linesFor(steps: readonly Partial<ProgressStep>[], verbose = false): string[] {
  const { environment, printed, clock } = aCliEnvironment();
  let elapsed = 0;
  const print = createStepPrinter(createOutput(environment, 'text', verbose), { ...clock, monotonic: () => elapsed });
  for (const step of steps) {
    print({ stage: 'Issuing', reason: 'ProvingMachine', message: '', isBlocked: false, ...step });
    elapsed += 10_000;
  }
  return printed.stdout
    .split('\n')
    .slice(1, -1)
    .map((line) => line.slice(9).trim());
}

const REFUSED = { message: 'cp3: kube-apiserver is not ready: unreachable: ECONNREFUSED' };
const WAITING = { message: 'waiting for kube-apiserver on cp3' };
const STEPS = [WAITING, { message: 'waiting for etcd on cp3' }, WAITING];

it('prints a step that recurs in a stage once, and every change with --verbose', () => {
  expect(linesFor([{ reason: 'StageProved', message: 'entering Issuing' }, ...STEPS])).toEqual([
    'waiting for kube-apiserver on cp3',
    'waiting for etcd on cp3',
  ]);
  expect(linesFor(STEPS, true)).toEqual(STEPS.map(({ message }) => `ProvingMachine: ${message}`));
});

it('prints why a rotation is blocked, and prints the current step again once it resumes', () => {
  const lines = linesFor([WAITING, { ...REFUSED, isBlocked: true }, WAITING]);

  expect(lines[1]).toBe(`blocked, ProvingMachine: ${REFUSED.message}`);
  expect(lines[3]).toBe('waiting for kube-apiserver on cp3');
});

it('limits how often a progress counter is printed, but does not mistake node names such as w-1 for a counter', () => {
  const counts = [1, 2, 3, 4].map((done) => ({ message: `${done} of 9 objects` }));

  expect(linesFor(counts)).toEqual(['1 of 9 objects', '4 of 9 objects']);
  expect(linesFor([{ message: 'applied to w-1' }, { message: 'applied to w-2' }])).toHaveLength(2);
});
