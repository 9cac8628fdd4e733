import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bundleIn } from '../../e2e/end-state.ts';
import { startIchor, untilAudit } from '../../e2e/ichor-process.ts';
import { aLab, CURRENT, isCordoned } from './released-lab.ts';

const ROTATE = 'cluster rotate --only etcd --yes --settle 1s';

/** Kills a released program after its first evictions, with the node cordoned, and lets the current one take over. */
export function interruptedDrain(released: () => string): void {
  async function killInDrain(lab: Awaited<ReturnType<typeof aLab>>) {
    const { directory } = lab;
    const old = startIchor([...ROTATE.split(' '), '--dir', directory], { home: directory, program: released() });
    await untilAudit(directory, old, 0, ({ effect, phase }) => effect === 'drain' && phase === 'after');
    old.kill9();
    expect(await old.ended, old.output()).toBe(137);
    const stopped = (await lab.ask(released(), 'operation get')).json;
    expect(stopped.status.caRotation).toMatchObject({ etcdDraining: 'cp1', drainStartedAt: expect.any(String) });
    expect(stopped.status.caRotation.etcdRebooting).toBeUndefined();
    expect(await isCordoned(lab)).toBe(true);
    return stopped;
  }

  it.concurrent('completes a rotation that an older release left in the middle of a drain', async () => {
    await using lab = await aLab();
    const { metadata } = await killInDrain(lab);
    const record = readFileSync(join(lab.directory, 'rotation.yaml'), 'utf8');

    const { code, json, stderr } = await lab.ask(CURRENT, ROTATE);

    expect(code, stderr).toBe(0);
    expect(json.operation).toMatchObject({ metadata: { uid: metadata.uid }, status: { phase: 'Completed' } });
    expect(record).toContain(btoa((await bundleIn(lab.directory)).etcd.certificate.pem));
    expect((await lab.ask(CURRENT, 'cluster status --check')).code).toBe(0);
    expect(await isCordoned(lab)).toBe(false);
  }, 900_000);

  it.concurrent('aborts a rotation that an older release left in the middle of a drain, and uncordons', async () => {
    await using lab = await aLab();
    await killInDrain(lab);

    const { code, stderr } = await lab.ask(CURRENT, 'operation abort --yes');

    expect(code, stderr).toBe(0);
    expect((await lab.ask(CURRENT, 'cluster status')).json.drift).toEqual([]);
    expect(await isCordoned(lab)).toBe(false);
  }, 900_000);
}
