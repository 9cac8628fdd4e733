import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { interruptedRotations } from '../real/interrupted-rotations.ts';
import { sameAnswers } from '../real/same-answers.ts';
import { describeReal } from '../support/real.ts';
import { checkOutRelease, RELEASES } from '../support/released-ichor.ts';

// The cases that test/real/compatibility.test.ts has no time for. It runs all those of the latest release.
for (const commit of RELEASES.slice(0, -1))
  describeReal(`compatibility with the release ${commit}`, { programs: ['git', 'tar'] }, () => {
    let release: Awaited<ReturnType<typeof checkOutRelease>>;
    const released = () => join(release.path, 'dist', 'ichor.js');

    beforeAll(async () => {
      release = await checkOutRelease(commit);
    });

    afterAll(() => release?.[Symbol.asyncDispose]());

    interruptedRotations(commit, released, 'nightly');
    if (commit !== 'fa625ab') sameAnswers(commit, released);
  });
