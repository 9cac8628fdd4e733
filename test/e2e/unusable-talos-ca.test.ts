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
import { abortAndExpectRestored, bundleOf, ownersFile, p384Site, UNATTENDED } from './key-type-steps.ts';
import { terminalIn } from './terminal.ts';

// This variant reports Talos 1.15, so Ichor gives it an ML-DSA CA, but it cannot sign with one.
const talos = '1.14-etcd-restart';

describeReal('a control plane that cannot read its new Talos CA', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  it('survives a reboot once machine.ca is restored by hand', { timeout: 1_800_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, talos, name: 'byhand' }));
    const directory = stack.use(await operatorDirectory(cluster));
    const { start, run } = terminalIn(directory.path, stack);
    const talosctl = async (line: string) => succeeded(line, await cluster.talosctl(line.split(' ')));
    const bundle = () => readFile(join(directory.path, 'secrets.yaml'), 'utf8');
    const os = await anMlDsaCa();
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

describeReal('a 3+1 cluster that cannot read its new Talos CA', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const given = p384Site(talos, 'unusable');

  it('is restored by an abort', { timeout: 1_200_000 }, async () => {
    const site = given();
    const [old, unreadable] = [await bundleOf(site), await anMlDsaCa()];
    const source = await ownersFile(site, 'next.yaml', withCas(old, { os: unreadable }));

    const rotation = site.start(`cluster rotate --only talos --to ${source} ${UNATTENDED}`);

    await expect.poll(rotation.output, { timeout: 600_000 }).toContain('logs controller-runtime');
    rotation.kill9();
    await rotation.ended;
    const advice = await site.run('operation explain');
    expect(advice).toContain('ichor operation abort');
    expect(advice).not.toMatch(/talosctl[^\n]* reboot/);
    await abortAndExpectRestored(site, old, unreadable.crt);
  });
});
