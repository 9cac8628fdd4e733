import { describeReal } from '../../support/real.ts';
import { RELEASES } from '../../support/released-ichor.ts';
import { finishedDirectory } from './finished-directory.ts';
import { interruptedDrain } from './interrupted-drain.ts';
import { interruptedRotations, stopsOf, type Tier } from './interrupted-rotations.ts';
import { ownersFiles } from './owners-files.ts';
import { releaseForSuite } from './released-lab.ts';
import { sameAnswers } from './same-answers.ts';
import { sameInterface } from './same-interface.ts';
import { spareCopy } from './spare-copy.ts';
import { stalledDrain } from './stalled-drain.ts';
import { storedBackups } from './stored-backups.ts';
import { storedDocuments } from './stored-documents.ts';
import { storedFields, storedLeak, storedOutcomes } from './stored-fields.ts';
import { storedProxy } from './stored-proxy.ts';

/**
 * Defines the compatibility tests of a tier. The latest release has every feature of the earlier ones, so the `real`
 * tier compares with that release. The nightly tier splits the releases among several files.
 */
export function compatibilitySuites(tier: Tier, releases: readonly Release[] = RELEASES): void {
  for (const commit of releases) {
    const isCompared = (commit === RELEASES.at(-1)) === (tier === 'real');
    const stops = stopsOf(commit, tier);
    if (tier === 'nightly') stalledDrain(commit);
    if (!isCompared && stops.length === 0) continue;

    describeReal(`compatibility with the release ${commit}`, { programs: ['git', 'tar'] }, () => {
      const release = releaseForSuite(commit);
      interruptedRotations(stops, release.released);
      if (isCompared) comparisons(commit, release);
    });
  }
}

type Release = (typeof RELEASES)[number];

function comparisons(commit: Release, { tree, released }: ReturnType<typeof releaseForSuite>): void {
  const isSince = (first: Release) => RELEASES.indexOf(commit) >= RELEASES.indexOf(first);
  if (isSince('049db94')) sameAnswers(commit, released);
  if (isSince('6e3ba07f')) storedDocuments(released);
  if (isSince('eb35aefc')) storedFields(released);
  if (commit === 'eb35aefc') storedLeak(released);
  if (isSince('1b907d97')) storedOutcomes(released);
  if (isSince('ecaa2f9f')) interruptedDrain(released);
  if (isSince('e8d73b15')) spareCopy(released);
  if (isSince('0415cc5f')) ownersFiles(released);
  if (isSince('9b27621d')) storedProxy(released);
  if (isSince('e077bdcd')) storedBackups(released);
  finishedDirectory(released);
  sameInterface(tree);
}
