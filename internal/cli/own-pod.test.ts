import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aFolder } from '../../test/builders/cli.ts';
import { readOwnPod } from './own-pod.ts';

it("knows its pod by the token's claim, and without a token by the hostname", async () => {
  using folder = aFolder();
  const file = join(folder.path, 'token');
  const env = { HOSTNAME: 'w1' };
  expect(await readOwnPod(env, file)).toEqual({ name: 'w1' });

  const claims = { 'kubernetes.io': { namespace: 'ci', pod: { name: 'runner-0', uid: 'uid-1' } } };
  writeFileSync(file, `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c2ln`);

  expect(await readOwnPod(env, file)).toEqual({ uid: 'uid-1' });
});
