import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bundleIn } from '../../e2e/end-state.ts';
import { startIchor, untilAudit } from '../../e2e/ichor-process.ts';
import { describeReal } from '../../support/real.ts';
import type { SourceEdit } from '../../support/released-ichor.ts';
import { aLab, CURRENT, isCordoned, releaseForSuite } from './released-lab.ts';

const ROTATE = 'cluster rotate --only etcd --yes --settle 1s';
const SHORT_DEADLINE = {
  file: 'internal/rotation/context.ts',
  find: 'drainDeadlineMs: 300_000',
  replace: 'drainDeadlineMs: 5_000',
};

/** The releases that store a stall, each in its own way, and how to make their drains stall within seconds. */
const STALLING: Readonly<Record<string, { readonly edit?: SourceEdit; readonly options: readonly string[] }>> = {
  '9e5bbeb2': { edit: SHORT_DEADLINE, options: [] },
  e8d73b15: { options: ['--drain-timeout', '5s'] },
  '0415cc5f': { options: ['--drain-timeout', '5s'] },
  '9b27621d': { options: ['--drain-timeout', '5s'] },
  e077bdcd: { options: ['--drain-timeout', '5s'] },
  a96cfd8b: { options: ['--drain-timeout', '5s'] },
  '88ad189d': { options: ['--drain-timeout', '5s'] },
  '5c4021a4': { options: ['--drain-timeout', '5s'] },
  '01578646': { options: ['--drain-timeout', '5s'] },
  c3189613: { options: ['--drain-timeout', '5s'] },
};

/** Lets a PodDisruptionBudget stall a drain of the release, if it stores a stall. */
export function stalledDrain(commit: string): void {
  if (!(commit in STALLING)) return;
  const { edit, options } = STALLING[commit];
  describeReal(`a drain that stalled under the release ${commit}`, { programs: ['git', 'tar'] }, () => {
    const { released } = releaseForSuite(commit, edit);

    it('ends with the same keys once its cause is gone', async () => {
      await using lab = await aLab();
      const { directory } = lab;
      const start = () =>
        startIchor([...ROTATE.split(' '), ...options, '--dir', directory], { home: directory, program: released() });
      // A budget that is already full would block the rotation before the drain begins.
      const first = start();
      await untilAudit(directory, first, 0, ({ effect, phase }) => effect === 'cordon' && phase === 'after');
      first.kill9();
      expect(await first.ended, first.output()).toBe(137);
      expect(await isCordoned(lab)).toBe(true);
      expect((await lab.ask(CURRENT, 'lab break full-budget')).code).toBe(0);
      const old = start();
      try {
        await expect
          .poll(async () => (await lab.ask(released(), 'operation explain')).json, { timeout: 120_000 })
          .toMatchObject({ state: 'blocked', reason: 'DrainingControlPlane' });
      } finally {
        old.kill9();
        await old.ended;
      }
      const { metadata } = (await lab.ask(released(), 'operation get')).json;
      const record = readFileSync(join(directory, 'rotation.yaml'), 'utf8');
      expect(await isCordoned(lab)).toBe(false);
      expect((await lab.ask(CURRENT, 'lab mend')).code).toBe(0);

      const { code, json, stderr } = await lab.ask(CURRENT, ROTATE);

      expect(code, stderr).toBe(0);
      expect(json.operation).toMatchObject({ metadata: { uid: metadata.uid }, status: { phase: 'Completed' } });
      expect(record).toContain(btoa((await bundleIn(directory)).etcd.certificate.pem));
      expect((await lab.ask(CURRENT, 'cluster status --check')).code).toBe(0);
      expect(await isCordoned(lab)).toBe(false);
    }, 900_000);
  });
}
