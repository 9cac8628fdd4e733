import { expect, it } from 'vitest';
import { aLane } from '../../test/builders/lane.ts';
import { anOperation } from '../../test/builders/rotation.ts';
import { createChecks } from './checks.ts';
import { acceptLosses } from './owners.ts';
import { handOff } from './steps/hand-off.ts';

const VAULT = 'vault/StatefulSet/vault';
const JOB = 'shop/Job/report';

/** Runs the step. Its rotation passes through the states, each for a few reads or until its workloads are skipped. */
async function run(states: { awaited: string[]; reason?: string; paused?: boolean; isGone?: boolean }[]) {
  const skips: string[] = [];
  const said: string[] = [];
  const skipWorkloads: string[] = [];
  const done = Promise.withResolvers<number>();
  let reads = 0;
  const current = () => states[Math.floor(reads / 3)];
  async function operations() {
    reads += 1;
    if (reads === 1) throw new Error('the API server restarts');
    if (current() === undefined) done.resolve(0);
    const { awaited = [], reason = 'AwaitingWorkloadRestarts', paused = false } = current() ?? {};
    const { spec, status, ...operation } = anOperation();
    const staleWorkloads = { total: awaited.length, owners: awaited, awaited };
    return [
      {
        ...operation,
        spec: { ...spec, paused, skipWorkloads },
        status: { ...status, reason, caRotation: { ...status.caRotation, staleWorkloads } },
      },
    ];
  }
  const { context } = aLane(
    async (args) => {
      if (args[1] === 'rotate') return done.promise;
      if (args[1] !== 'resume') return 0;
      if (current().isGone) return 4;
      skips.push(args.join(' '));
      skipWorkloads.push(...args.at(-1).split(','));
      return 0;
    },
    { operations, say: (line) => said.push(line) },
  );
  const checks = createChecks();
  await handOff.run(context, checks);
  return { skips, said, reported: checks.figures['not restarted, and may have lost API access'] };
}

it('skips and reports the workloads for whose owners the rotation waits, including a later one', async () => {
  const { skips, said, reported } = await run([{ awaited: [VAULT] }, { awaited: [VAULT, JOB] }]);

  expect(skips).toEqual([VAULT, JOB].map((owner) => `operation resume --skip-workload ${owner}`));
  expect(reported).toBe(`${VAULT}, ${JOB}`);
  expect(said).toEqual([expect.stringContaining(`may have lost API access: ${VAULT}, ${JOB}.`)]);
});

it('skips the others once a workload that has gone is no longer listed', async () => {
  const { said, reported } = await run([{ awaited: [VAULT, JOB], isGone: true }, { awaited: [VAULT] }]);

  expect(reported).toBe(VAULT);
  expect(said.filter((line) => line.includes('cannot skip'))).toHaveLength(1);
});

it.each([{ reason: 'RestartingWorkloads' }, { paused: true }])('skips nothing with %o', async (state) => {
  expect(await run([{ awaited: [VAULT], ...state }])).toEqual({ skips: [], said: [], reported: undefined });
});

it('reports the pods that it gives up before a rotation that reboots', async () => {
  const pods = 'monitoring/prometheus-0 (emptyDir db)';
  const { context } = aLane(async () => 0, { acceptLosses: async () => pods });
  const checks = createChecks();

  await acceptLosses(context, checks);

  expect(Object.values(checks.figures)).toEqual([pods]);
});
