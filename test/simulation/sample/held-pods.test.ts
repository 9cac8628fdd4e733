// An operator without a scale subresource, and pods whose objects a finalizer keeps.
import { expect, it } from 'vitest';
import { REBOOTS } from '../applications/builders.ts';
import { aDesk } from '../applications/desk.ts';
import { servingCount } from '../applications/world/model.ts';

it('reboots beside the pod of a replica that was scaled away before the rotation', async () => {
  const desk = await aDesk('1+2', [{ kind: 'Database', replicas: 3, placement: 'apart' }]);
  const [{ pods, finished }] = desk.apps;
  const at = desk.site.world.clock.now() - 600_000;
  const stopped = { run: undefined, isReady: false, deletedAt: at, end: { phase: 'Succeeded', at } } as const;
  finished.push({ ...pods[0], ...stopped, name: 'alder-3', uid: 'uid-alder-3', slot: '3' });

  const { code, text } = await desk.rotate(REBOOTS);

  expect([code, desk.mostDown(...desk.apps), finished.some(({ slot }) => slot === '3')], text).toEqual([0, 1, true]);
});

it('keeps the majority after an abort, while the pods that its drain evicted are held', async () => {
  const startsOn = ['cp1', 'cp1', 'cp1', 'w1', 'w2'];
  const desk = await aDesk('1+2', [{ kind: 'Database', replicas: 5, stop: 'finalizer', startsOn }]);
  await desk.rotate(REBOOTS);
  const abort = await desk.ichor('operation abort --yes');

  await desk.rotate(REBOOTS);
  const { message, remedies } = await desk.status();

  expect([abort.code, servingCount(desk.apps[0])]).toEqual([0, 3]);
  expect(message).toContain('(3 of 5 ready, with alder-0, alder-1 still terminating)');
  expect(remedies[0].description).toContain('finalizer');
});
