import { describe, expect, it } from 'vitest';
import { configStageOf } from './observation.ts';

describe('configStageOf, which tells which machine config nodes need in each stage,', () => {
  it.each([
    ['Pending', 'Before'],
    ['Accepting', 'Accepting'],
    ['AwaitingCredentials', 'Accepting'],
    ['Issuing', 'Issuing'],
    ['Dropping', 'Dropping'],
    ['Finalizing', 'Dropping'],
    ['Done', 'Dropping'],
  ] as const)('maps the stage %s to the config of %s', (stage, expected) => {
    expect(configStageOf(stage)).toBe(expected);
  });
});
