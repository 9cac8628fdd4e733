import { describe, expect, it } from 'vitest';
import { journey } from './found.ts';
import { travel } from './travel.ts';

describe.each([undefined, 'controller'] as const)('a worker that was reverted to an old token (store: %s)', (store) => {
  it.each([
    ['talos-token', 'talos', 'no control plane accepts the Talos join token of w1'],
    ['bootstrap-token', 'kubernetes', 'Kubernetes does not accept the bootstrap token of w1'],
  ] as const)('makes Ichor refuse a CA rotation that needs the token (%s, %s CA)', async (token, ca, message) => {
    const steps = [
      { do: 'rotate', only: [token] },
      { do: 'revert-node', node: 'w1' },
      { do: 'rotate', only: [ca] },
    ] as const;

    const { violation, story } = await travel(journey(steps, { workers: 1 }, store));

    expect(violation).toBeUndefined();
    expect(story.find((entry) => entry.includes(`--only ${ca} => 4`))).toContain(message);
  });
});
