import { expect, it } from 'vitest';
import { aWorkload } from '../../../test/builders/kube-objects.ts';
import { anObservation, NOW } from '../../../test/builders/rotation.ts';
import { forHeldWorkloads } from '../../rotation/remedies/workloads.ts';
import { turnAfter } from './last-stopped.ts';

const BROKEN = { owner: 'shop/Deployment/broken', heldBy: 'its pod crashes' };

it.each([[[BROKEN]], [[]]])(
  'advises skipping only the workload that has not come back (also held: %j)',
  async (held) => {
    const client = { request: async ({ path }) => (path.endsWith('/broken') ? aWorkload('broken') : { items: [] }) };
    const turn = await turnAfter(client, { owner: BROKEN.owner, at: NOW }, { now: NOW + 600_000 }, false);

    const [, skip] = forHeldWorkloads({ observation: anObservation() }, [
      ...held,
      { owner: 'shop/Deployment/next', ...turn },
    ]);

    expect(skip.args).toEqual(['operation', 'resume', '--skip-workload', BROKEN.owner]);
    expect(JSON.parse(skip.patch).spec.skipWorkloads).toEqual([BROKEN.owner]);
  },
);
