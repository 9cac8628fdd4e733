import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { answer, powerOff } from '../../../internal/simulator/index.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { CHECK, exited, failedChecksOf } from '../sample/cli-cluster.ts';

// This builder loads the engine, so it comes after the mocks of ca-cluster.ts.
const { pull } = await import('../../builders/store-copies.ts');

const rotate = (only) => `cluster rotate --only ${only} --yes --follow --settle 1s`;
const respond = (only) => `${rotate(only)} --compromised`;
const exposedIn = async (cluster, directory = cluster.path) =>
  new Set(failedChecksOf(await cluster.run(`${CHECK} --dir ${directory}`)).exposed);
const allBut = (target) => TARGETS.filter((each) => each !== target);

describe('a leak that is declared in a checkout that was not pulled', () => {
  it.each([
    ['covers a newer token', [rotate('talos-token')], JOIN_TARGETS, JOIN_TARGETS],
    ['covers a newer Talos CA, although no node can be read', [rotate('talos,talos-token')], TARGETS, TARGETS],
    ['covers what a response to a smaller leak installed', [respond(JOIN_TARGETS)], TARGETS, TARGETS],
    ['spares the response that it repeats', [rotate('talos-token'), respond(JOIN_TARGETS)], JOIN_TARGETS, []],
    ['spares a repeated response that locks it out', [rotate('talos'), respond('talos')], 'talos', allBut('talos')],
  ])('%s', async (_, colleague, declared, exposed) => {
    const cluster = await aCaCluster(1);
    const clone = pull(cluster.path);
    for (const line of colleague) exited(await cluster.run(line));

    const { stdout } = await cluster.run(`${respond(declared)} --dir ${clone}`);

    expect(stdout).toContain('repeat the same request');
    expect(await exposedIn(cluster, pull(cluster.path, clone))).toEqual(new Set(exposed));
  });
});

describe('a leak response that resumes a record without an operation', () => {
  async function aStrandedRecord(line) {
    const cluster = await aCaCluster(1);
    const before = cluster.configs().join();
    exited(await cluster.run(line, () => cluster.configs().join() !== before), 'detached');
    rmSync(join(cluster.path, 'operations'), { recursive: true });
    await cluster.sleep(60_000);
    return cluster;
  }

  it.each(['talos', 'talos-token'])('leaves its %s exposed until the next response', async (target) => {
    const cluster = await aStrandedRecord(rotate(target));

    const said = exited(await cluster.run(respond(target)));
    expect(said).toContain('EXPOSED');
    expect(said).not.toContain('an earlier leak');
    expect(await exposedIn(cluster)).toContain(target);

    exited(await cluster.run(respond(target)));
    expect(await exposedIn(cluster)).not.toContain(target);
  });

  it('takes the record of an earlier response for a retry, and says so', async () => {
    const cluster = await aStrandedRecord(respond(JOIN_TARGETS));

    expect((await cluster.run(respond(JOIN_TARGETS))).stdout).toMatch(/leaked again.*were replaced.*leaked again/s);

    exited(await cluster.run(CHECK));
  });
});

it('does not promise an outdated checkout that the status reports its leak', async () => {
  const cluster = await aCaCluster(1);
  const outdated = cluster.copy();
  exited(await cluster.run('cluster rotate --only talos-token --yes'));

  const { stdout } = await cluster.run(`cluster rotate --only talos-token --compromised --yes --dir ${outdated}`);

  expect(stdout).toContain('Recorded the leak');
  expect(stdout).not.toContain('The status reports it');
});

describe('a false alarm', () => {
  const LIST = 'documents/leaked-secrets.yaml';

  function deleteLists({ world, path }) {
    const copy = '/api/v1/namespaces/kube-system/configmaps/ichor-leaked-secrets';
    answer(world, world.planes()[0], { method: 'DELETE', path: copy, query: {} });
    rmSync(join(path, LIST));
  }

  it.each(['', ' --yes'])('is withdrawn as the refusal of rotate%s says', async (yes) => {
    const cluster = await aCaCluster(1, { workers: 1 });
    powerOff(cluster.world, cluster.world.find('w1'));

    const run = await cluster.run(`cluster rotate --only talos-token --compromised${yes}`);

    exited(run, 'refused');
    expect(run.stdout).toContain(`Recorded the leak of ${JOIN_TARGETS.join(', ')}.`);
    expect(run.stdout).toContain(`delete ${join(cluster.path, LIST)} and the ConfigMap`);
    expect(run.stdout + run.stderr).not.toMatch(/Nothing was changed|repeat the same request/);
    deleteLists(cluster);
    expect(await exposedIn(cluster)).toEqual(new Set());
  });

  it('is withdrawn after its response has completed, as the guide says', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run(respond('talos-token')));
    const [file] = readdirSync(join(cluster.path, 'operations')).filter((name) => name.endsWith('.yaml'));

    exited(await cluster.run(`operation delete ${file.replace('.yaml', '')} --yes`));
    deleteLists(cluster);
    exited(await cluster.run('cluster bundle-export --to new.yaml'));

    exited(await cluster.run(CHECK));
    exited(await cluster.run('cluster import --dir new --talosconfig talosconfig --secrets new.yaml'));
    expect(existsSync(join(cluster.path, 'new', LIST))).toBe(false);
  });
});
