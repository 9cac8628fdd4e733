import { cp, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { offerBackup } from '../../internal/cli/rotate/offers.ts';
import { createConnections } from '../../internal/engine/index.ts';
import { newBlueprint, placementsOf } from '../../internal/lab/blueprint.ts';
import { startLab } from '../../internal/lab/index.ts';
import { afterBundleChange } from '../../internal/rotation/owner-steps/afterwards.ts';
import { openEmbeddedStore } from '../../internal/store/index.ts';
import { readBundleFacts } from '../../internal/store/owner-steps.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { clusterIdentity } from '../../pkg/pki/index.ts';
import { aFolder, runInProcess } from '../builders/cli.ts';
import { describeReal } from '../support/real.ts';

describeReal('a cluster whose identity could be guessed', { loopback: true }, () => {
  it('gets no backup, and no offer of one', async () => {
    const clock = createSystemClock();
    using home = aFolder();
    using folder = aFolder();
    await using _lab = await startLab({
      ...{ directory: home.path, controlPlanes: 1, workers: 0, talosVersion: '1.13.0', bootSeconds: 0.5 },
      async blueprint(options) {
        const usual = await newBlueprint(options);
        const bundle = usual.bundle.replace({ join: { clusterIdentity: clusterIdentity('homelab', 'changeme') } });
        return { ...usual, bundle, placements: placementsOf(bundle, options) };
      },
    });
    for (const name of ['secrets.yaml', 'talosconfig']) await cp(join(home.path, name), join(folder.path, name));
    const options = { directory: folder.path, now: Date.now(), connections: createConnections({}) };

    const backup = await runInProcess(['etcd', 'backup', 'now'], options);
    const offer = vi.fn();
    const store = await openEmbeddedStore({ directory: folder.path, clock });
    await offerBackup(offer, { value: { lastBackupAt: null, outages: [{}] } }, {}, { store, clock });

    expect(backup.code).toBe(4);
    expect(backup.stderr).toMatch(/cluster\.secret.*talosctl -n ADDRESS etcd snapshot.*--only cluster-identity/s);
    expect(backup.stderr).toContain(`ichor cluster rotate --only cluster-identity --dir ${folder.path}\n`);
    const plan = await runInProcess(['cluster', 'rotate', '--only', 'talos-token', '--dry-run'], options);
    const afterwards = afterBundleChange(await readBundleFacts(store));
    for (const advice of [plan.stdout, JSON.stringify(afterwards)]) {
      expect(advice).toContain('talosctl -n ADDRESS etcd snapshot');
      expect(advice).not.toContain('etcd backup now');
    }
    expect(offer).not.toHaveBeenCalled();
    expect(await readdir(folder.path)).not.toContain('backups');
  });
});
