import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { operationMessage } from '../../../internal/server/messages.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

const SHOWING = ['operation list', 'operation get', 'operation explain', 'cluster status', 'cluster bundle-export'];

/** Adds a field to every mapping, and renames every reason, stage of the history and condition. */
function later(value, key = '') {
  if (Array.isArray(value)) return value.map((each) => later(each, key));
  if (typeof value !== 'object') return value;
  const fields = Object.entries(value).map(([name, each]) => {
    const isRenamed = name === 'reason' || ['history.stage', 'conditions.type'].includes(`${key}.${name}`);
    return [name, isRenamed ? 'AddedLater' : later(each, name)];
  });
  return { ...Object.fromEntries(fields), ...(key !== 'secrets' && { addedLater: 'x' }) };
}

async function rotatedBy(line: string) {
  const cluster = await aCaCluster(1);
  await cluster.run(line);
  const file = join(
    'operations',
    readdirSync(join(cluster.path, 'operations')).find((name) => name.endsWith('.yaml')),
  );
  const edit = (name: string, change) => {
    writeFileSync(join(cluster.path, name), stringify(change(parse(cluster.read(name)))));
    return cluster.read(name);
  };
  return { ...cluster, file, edit, stored: edit(file, (each) => ({ ...each, status: later(each.status) })) };
}

it("a later release's completed operation is shown and exported, stays as it is, and stops no rotation", async () => {
  const { run, read, edit, file, stored } = await rotatedBy('cluster rotate --only talos-token --yes');
  const [change] = parse(edit('documents/cluster-history.yaml', later)).changes;

  for (const line of [...SHOWING, 'operation report']) expect(exited(await run(line))).not.toContain('undefined');
  expect(JSON.parse(exited(await run('operation get -o json')))).toMatchObject({ status: { addedLater: 'x' } });
  exited(await run('cluster rotate --only bootstrap-token --yes'));

  expect(read(file)).toBe(stored);
  expect(parse(read('documents/cluster-history.yaml'))).toMatchObject({
    addedLater: 'x',
    changes: expect.arrayContaining([change, expect.objectContaining({ target: 'bootstrap-token' })]),
  });
});

it.each([{}, { stage: 'AddedLater' }])(
  "a later release's unfinished operation with %j is shown and exported, and nothing acts on it",
  async (status) => {
    const { run, read, edit, file, configs } = await rotatedBy('cluster rotate-ca --ca talos --yes');
    const stored = edit(file, (each) => ({ ...each, status: { ...each.status, ...status } }));
    const before = [configs(), read('talosconfig'), read('rotation.yaml')];

    for (const line of SHOWING) expect(exited(await run(line)), line).not.toContain('undefined');
    const shown = operationMessage(
      { namespace: '', cluster: 'prod', commandsFor: () => [], selection: () => [] },
      parse(stored),
      undefined,
      [],
    );
    expect(shown).toMatchObject({ reason: 'AddedLater', ...status });
    for (const line of [
      'cluster rotate-ca --ca talos --yes',
      'cluster rotate --all --compromised --yes',
      'cluster credentials --merge',
      'config apply --yes',
      'operation pause',
      'operation resume',
      'operation abort --yes',
    ]) {
      const { code, stdout, stderr } = await run(line);
      expect([line, code !== 0, stdout + stderr]).toEqual([line, true, expect.stringContaining('upgrade Ichor')]);
    }

    expect([read(file), configs(), read('talosconfig'), read('rotation.yaml')]).toEqual([stored, ...before]);
  },
);

it('a misspelt field in a spec is an error, and a history with an unknown value is not overwritten', async () => {
  const { run, read, edit, file } = await rotatedBy('cluster rotate --only talos-token --yes');
  const history = edit('documents/cluster-history.yaml', (each) => ({
    ...each,
    changes: [{ ...each.changes[0], outcome: 'added-later' }],
  }));

  exited(await run('cluster bundle-export'));
  expect((await run('cluster rotate --only bootstrap-token --yes')).stderr).toContain('upgrade Ichor');
  expect(read('documents/cluster-history.yaml')).toBe(history);

  edit(file, (each) => ({ ...each, spec: { ...each.spec, pausd: true } }));
  expect(await run('operation list')).toMatchObject({ code: 6, stderr: expect.stringMatching(/pausd.*upgrade Ichor/) });
});
