import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { prepareProofs } from '../../internal/demo/proofs.ts';
import { startLab } from '../../internal/lab/lab.ts';
import { openBundle } from '../../pkg/bundle/index.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';

describeReal("the demo's proofs", { loopback: true }, () => {
  it('fail for every secret of a cluster that was not rotated, and say where it still works', async () => {
    await using folder = await folderOf({});
    const directory = join(folder.path, 'lab');
    await using lab = await startLab({
      directory,
      controlPlanes: 1,
      workers: 1,
      bootSeconds: 0.5,
      talosVersion: '1.14.1',
    });
    const path = join(directory, 'secrets.yaml');
    const { bundle } = await openBundle(await readFile(path), { path });
    const prove = await prepareProofs(lab.status().machines, bundle, TARGETS);

    const found = expect.stringMatching(/^the old one works at [^;]+ on cp1(; the old one works at \w+ on w1)?$/);
    expect(await prove(bundle)).toEqual(TARGETS.map((target) => ({ target, holds: false, found })));
  });
});
