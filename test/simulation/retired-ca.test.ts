import { expect, it } from 'vitest';
import { REPAIR } from '../../internal/operations/recovery/inspect.ts';
import { startOperation } from '../../internal/operations/start.ts';
import { storeConfiguration } from '../../internal/simulator/index.ts';
import { aFolder } from '../builders/cli.ts';
import { createCluster } from './journeys/cluster.ts';
import { createTerminal } from './journeys/terminal.ts';
import { createWitness } from './journeys/witness.ts';

it('if a node on a retired Talos CA blocks a repair in the controller, the CLI can finish that repair', async () => {
  using home = aFolder();
  const world = await createCluster(1, { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' });
  const witness = createWitness(world);
  await using terminal = await createTerminal(witness, home.path, { store: 'controller' });
  await terminal.importAgain();
  const old = world.find('cp1').config;
  await terminal.run('cluster rotate --only talos', { isOwn: true });
  storeConfiguration(world, world.find('cp1'), old, { staged: false });
  await witness.sleep(60_000);
  const store = await terminal.store().open();
  await startOperation(store, { spec: REPAIR, blocked: undefined }, 'repair', {});
  await witness.time.during(witness.time.forUser().sleep(300_000));
  const { status } = await store.readOperation('repair');
  expect(status).toMatchObject({ phase: 'Paused', reason: 'MachineUntrusted' });
  expect(status.remedies[0].args).toEqual(['config', 'apply']);

  const { code, output } = await terminal.run('config apply --trust-retired-ca');

  expect(code, output).toBe(0);
  expect((await store.readOperation('repair')).status.phase).toBe('Completed');
});
