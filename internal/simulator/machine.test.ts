import { expect, it } from 'vitest';
import { renderStage } from '../../pkg/machineconfig/index.ts';
import { createMint, createVirtualClock, foundWorld, MEASURED, writeConfiguration } from './index.ts';

it.each(['1.13.9', '1.14.1'])('keeps a worker of %s Ready that starts with a second Kubernetes CA', async (version) => {
  const mint = await createMint(2);
  const { bundle } = mint.bundle();
  const change = { target: 'kubernetes', old: mint.ca('kubernetes', 0), new: mint.ca('kubernetes', 1) } as const;
  const configOf = (role, hostname) => writeConfiguration({ role, shape: 'legacy', bundle, hostname });
  const accepting = renderStage(configOf('worker', 'w1'), [change], 'Accepting', { talosVersion: version });
  const placements = [
    { name: 'cp1', role: 'controlplane', address: '10.5.0.1', config: configOf('controlplane', 'cp1') },
    { name: 'w1', role: 'worker', address: '10.5.1.1', config: accepting },
  ] as const;
  const clock = createVirtualClock(mint.startsAt);
  const world = foundWorld({ seed: 1, clock, mint, bundle, placements, version, timing: MEASURED });

  await clock.run(clock.sleep(120_000));

  expect(world.find('w1')?.node?.ready).toBe('True');
});
