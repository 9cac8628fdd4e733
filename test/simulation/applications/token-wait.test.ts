import { expect, it } from 'vitest';
import { CSI_PLUGIN, clusterWith, KEY, POLL } from './builders.ts';
import { run } from './run.ts';

const LEFT = { kind: 'StatefulSet', strategy: 'OnDelete', past: 'young' } as const;
const PLUGIN = { ...CSI_PLUGIN, past: 'young' } as const;
const CACHING = { containers: [[{ ...POLL, every: 30, token: 'never' }]] } as const;

/** A new service-account key under the applications alder and birch. */
async function rotate(...apps) {
  const { result, story } = await run(clusterWith('1+0', apps, { flags: KEY }));
  return { ...result, lines: (pattern: RegExp) => story.filter((line) => pattern.test(line)).join('\n') };
}

it('ends the wait for a left workload by itself, although another caches a token of the new key', async () => {
  const { lines, ...result } = await rotate(LEFT, { ...CACHING, past: 'young' });

  expect(lines(/to reread their tokens, unless you restart/)).toContain('alder');
  expect(lines(/still uses a cached token/)).not.toBe('');
  expect(result).toMatchObject({ ends: 'unaided', blocks: [], rules: [] });
});

it.each([
  ['a left workload', LEFT],
  ['a CSI node plugin', PLUGIN],
])('blocks on %s that caches a token of the old key, and on no other', async (_what, app) => {
  const { lines, ...result } = await rotate({ ...app, ...CACHING }, LEFT);

  expect(lines(/still use a token of the old key/)).toContain('alder');
  expect(lines(/still use a token of the old key/)).not.toContain('birch');
  expect(result).toMatchObject({ ends: 'with help', blocks: ['OldTokensInUse'], rules: [] });
});

it.each([
  ['never calls', [[], []]],
  ['polls from one of its containers', [[POLL], []]],
])('neither awaits nor leaves a CSI node plugin that %s', async (_what, containers) => {
  const { lines, ...result } = await rotate({ ...PLUGIN, containers });

  expect(lines(/(not restarted|unless you restart|Unverified|Yours to restart).*alder|alder.* stops:/)).toBe('');
  expect(result).toMatchObject({ ends: 'unaided', blocks: [], rules: [] });
});
