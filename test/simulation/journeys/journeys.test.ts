// It must come first: it replaces modules of Ichor.
import '../sample/ca-cluster.ts';
import { describe, expect, it } from 'vitest';
import { secretsInBundle, secretsInConfig } from '../../../internal/engine/leaks/held.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { aDesk } from './desk.ts';
import { journeyOf } from './journey.ts';
import { travel } from './mishaps.ts';

/** `SEEDS=100-140` runs other journeys. */
const [first, last = first] = (process.env.SEEDS ?? '1-40').split('-').map(Number);
const JOURNEYS = Array.from({ length: last - first + 1 }, (_, index) => journeyOf(first + index));

const printsOf = (secrets) => secrets.map(({ target, fingerprint }) => `${target} ${fingerprint}`);
const heldBy = ({ config, name }) => printsOf(secretsInConfig(config, name));

/** Notes when etcd loses its quorum, and when a node gets back one of the first secrets after it had dropped it. */
function watch(world) {
  const old = printsOf(secretsInBundle(world.bundle));
  const [seen, violations] = [new WeakMap(), new Set()];
  let lines = 0;
  world.clock.onEvent = () => {
    if (lines === world.lines.length) return;
    lines = world.lines.length;
    const planes = world.planes();
    const isUntouched = planes.length === 3 && !world.lines.some(({ what }) => / is reverted$|^operator: /.test(what));
    if (
      isUntouched &&
      !planes.some((each) => world.lost.has(each)) &&
      planes.filter((each) => world.etcd.isHealthy(each)).length < 2
    )
      violations.add('etcd lost its quorum');
    for (const machine of world.machines().filter((each) => seen.get(each)?.config !== each.config)) {
      const held = heldBy(machine).filter((each) => old.includes(each));
      const back = held.find((each) => seen.get(machine)?.held.includes(each) === false);
      if (back !== undefined && machine.config !== machine.born)
        violations.add(`${machine.name} got back the old ${back}`);
      seen.set(machine, { config: machine.config, held });
    }
  };
  return { old, violations };
}

describe('following what the CLI prints', () => {
  for (const journey of JOURNEYS) {
    const { seed, controlPlanes, options, mishaps } = journey;
    const story = mishaps.map(({ what }) => what);

    it(`ends in a clean cluster: seed ${seed}, ${controlPlanes}+1, ${options}, ${story.join(', ')}`, async () => {
      const cluster = await aCaCluster(controlPlanes, { seed, workers: 1 });
      const { world } = cluster;
      const desk = aDesk(cluster, journey.isFrugal);
      const { old, violations } = watch(world);
      try {
        await travel(journey, cluster, desk);
        await desk.settle();

        expect((await desk.ichor('cluster status --check --expiry-days 0')).code).toBe(0);
        expect([...violations]).toEqual([]);
        const { bundle } = await openBundle(Buffer.from(cluster.read('secrets.yaml')), { path: 'secrets.yaml' });
        const members = world.machines().filter((each) => !world.lost.has(each));
        const held = members.flatMap(heldBy);
        expect(held.filter((each) => !printsOf(secretsInBundle(bundle)).includes(each))).toEqual([]);
        expect(members.filter(({ node }) => node?.unschedulable !== false).map(({ name }) => name)).toEqual([]);
        const isAborted = /abort/.test([...story, ...world.lines.map(({ what }) => what)].join());
        if (
          story.at(-1) === 'escalation' ||
          (options.startsWith('--all') && !isAborted && !story.includes('lost-directory'))
        )
          expect(held.filter((each) => old.includes(each))).toEqual([]);
      } catch (error) {
        error.message += `\n\n${desk.log.slice(-8).join('\n')}`;
        throw error;
      }
    });
  }
});
