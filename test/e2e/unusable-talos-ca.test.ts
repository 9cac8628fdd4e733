import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { anMlDsaCa, withCas } from './foreign-cas.ts';
import { UNATTENDED } from './key-type-steps.ts';
import { terminalIn } from './terminal.ts';

describeReal('a control plane that cannot read its new Talos CA', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('survives a reboot once machine.ca is restored by hand', { timeout: 1_800_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const talos = '1.14-ml-dsa';
    const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, talos, name: 'byhand' }));
    const directory = stack.use(await operatorDirectory(cluster));
    const { start, run } = terminalIn(directory.path, stack);
    const talosctl = async (line: string) => succeeded(line, await cluster.talosctl(line.split(' ')));
    const bundle = () => readFile(join(directory.path, 'secrets.yaml'), 'utf8');
    const os = await anMlDsaCa('ML-DSA PRIVATE KEY');
    const files = stack.use(await folderOf({ 'next.yaml': withCas(await bundle(), { os }) })).path;
    const rotation = start(`cluster rotate --only talos --to ${files}/next.yaml ${UNATTENDED}`);
    await expect.poll(rotation.output, { timeout: 600_000 }).toContain('logs controller-runtime');

    // The steps of the advice for a rotation that can no longer be aborted.
    await run('operation pause');
    const documents = parseAllDocuments(parse(await talosctl('get machineconfig v1alpha1 -o yaml')).spec);
    const config = documents.find((document) => document.has('machine'));
    config.setIn(['machine', 'acceptedCAs'], [{ crt: config.getIn(['machine', 'ca', 'crt']) }]);
    config.setIn(['machine', 'ca'], parse(await bundle()).certs.os);
    await writeFile(`${files}/config.yaml`, documents.map((each) => each.toString({ lineWidth: 0 })).join(''));
    await talosctl(`apply-config --mode no-reboot -f ${files}/config.yaml`);

    const boot = cluster.machine('cp1').bootId();
    await talosctl('reboot --wait=false');
    await expect.poll(() => cluster.machine('cp1').bootId()).not.toBe(boot);
    await cluster.healthy();
    expect(await talosctl('version')).toContain('v1.15');
  });
});
