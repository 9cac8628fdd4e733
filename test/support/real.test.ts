import { describe, expect, it } from 'vitest';
import { unmetNeeds } from './real.ts';

describe('the prerequisites of a suite on real components', () => {
  it('are met if none are declared', () => {
    expect(unmetNeeds({})).toEqual([]);
  });

  it.runIf(process.platform === 'linux')('are met on Linux if only Linux is required', () => {
    expect(unmetNeeds({ linux: true })).toEqual([]);
  });

  it('reject an unknown tool name', () => {
    expect(() => unmetNeeds({ tools: ['etcdd'] })).toThrow('no part is called etcdd');
  });
});
