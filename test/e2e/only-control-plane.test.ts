import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { createSecrets } from '../talos/workloads.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { untilAudit } from './ichor-process.ts';
import { tryLeakedSecrets, workingSecrets } from './leak-check.ts';
import { publishedCas, readSecrets, recoverFromBackup } from './restore-steps.ts';
import { terminalIn } from './terminal.ts';

const ROTATE = 'cluster rotate --all --compromised --yes --follow --settle 2s';

describeReal('a sole control plane destroyed in mid-rotation', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('is restored from a pre-rotation backup, and the rotation then completes', { timeout: 2_400_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, name: 'only10' }));
    const directory = stack.use(await operatorDirectory(cluster));
    const { start, run } = terminalIn(directory.path, stack);
    await createSecrets(cluster, 50);
    const old = await readFile(join(directory.path, 'secrets.yaml'), 'utf8');
    const [secrets, cas] = [await readSecrets(cluster), await publishedCas(cluster)];
    const backup = /"name": "([^"]+)"/.exec(await run('etcd backup now -o json'))[1];

    const first = start(ROTATE);
    const isIssuing = ({ stage, effect, phase }) =>
      stage === 'Issuing' && effect === 'apply-config' && phase === 'after';
    expect(await untilAudit(directory.path, first, 0, isIssuing), first.output()).toBeDefined();
    first.kill9();
    await first.ended;
    await directory.handBack();
    await recoverFromBackup(cluster, run, backup);
    await run(ROTATE);

    await directory.handBack();
    await expectHealthy(cluster);
    await run('cluster status --check');
    expect(Object.keys(secrets).length).toBeGreaterThanOrEqual(50);
    expect(await readSecrets(cluster)).toEqual(secrets);
    expect(workingSecrets(await tryLeakedSecrets(cluster, old))).toEqual([]);
    expect((await publishedCas(cluster)).filter((ca) => cas.includes(ca))).toEqual([]);
  });
});
