import { interruptedRotations } from '../real/interrupted-rotations.ts';
import { releaseForSuite } from '../real/released-lab.ts';
import { sameAnswers } from '../real/same-answers.ts';
import { describeReal } from '../support/real.ts';
import { RELEASES } from '../support/released-ichor.ts';

// The cases that test/real/compatibility.test.ts has no time for. It runs all those of the latest release.
for (const commit of RELEASES.slice(0, -1))
  describeReal(`compatibility with the release ${commit}`, { programs: ['git', 'tar'] }, () => {
    const { released } = releaseForSuite(commit);

    interruptedRotations(commit, released, 'nightly');
    if (commit !== 'fa625ab') sameAnswers(commit, released);
  });
