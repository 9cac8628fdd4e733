import { expect, it } from 'vitest';
import { pendingStatus } from '../../../api/v1alpha1/index.ts';
import { statusAdvice } from './advice.ts';

const adviceOf = (status) =>
  statusAdvice({ namespace: 'ichor', name: 'prod' }, 'rotate', { ...pendingStatus(), ...status })?.split('\n');

it('gives the reason first, and each remedy as commands that name the cluster', () => {
  const args = ['operation', 'resume', '--exclude-node', "w'1"];
  const remedies = [
    { action: 'power-on', description: 'Power it on.' },
    { action: 'run', description: 'Continue without it.', args, patch: `{"spec":{"excludeNodes":["w'1"]}}` },
    { action: 'run', description: 'Abort.', args: ['operation', 'abort', 'rotate'] },
  ];

  expect(adviceOf({ reason: 'MachineUnknown', message: 'a node is unreachable', remedies })).toEqual([
    'MachineUnknown: a node is unreachable',
    'Do one of these:',
    '1. Power it on.',
    '2. Continue without it.',
    String.raw`     ichor operation resume --exclude-node 'w'\''1' -n ichor --cluster prod`,
    String.raw`     kubectl -n ichor patch talosoperation rotate --type merge -p '{"spec":{"excludeNodes":["w'\''1"]}}'`,
    '3. Abort.',
    '     ichor operation abort rotate -n ichor --cluster prod',
    '     kubectl -n ichor delete talosoperation rotate',
  ]);
});

it('names the annotation of a hand-off with its token', () => {
  const caRotation = { certificates: [{ name: 'talos', old: 'a'.repeat(64), new: 'b'.repeat(64) }] };

  expect(adviceOf({ reason: 'AwaitingCredentials', remedies: [], caRotation }).at(-1)).toBe(
    `     kubectl -n ichor annotate talosoperation rotate --overwrite 'ichor.maesh.dev/credentials-handoff=talos=${'b'.repeat(16)}'`,
  );
});

it('is absent while the operation needs nobody', () => {
  expect(adviceOf({})).toBeUndefined();
});
