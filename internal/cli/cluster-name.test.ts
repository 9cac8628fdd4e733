import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { checkClusterName, checkLiveName } from '../operations/cluster-name.ts';
import { OperationError } from '../operations/error.ts';
import { explainError } from './cli-error.ts';

async function saidBy(check: () => void | Promise<void>) {
  try {
    await check();
    return undefined;
  } catch (error) {
    assert.ok(error instanceof OperationError);
    return explainError(error);
  }
}

describe('the cluster NAME argument', () => {
  it('may be omitted, in which case the nodes are not asked for the cluster name', async () => {
    const asked: string[] = [];
    const view = {
      clusterName: async () => {
        asked.push('asked');
        return 'seed';
      },
    };

    assert.equal(await saidBy(() => checkLiveName(undefined, view)), undefined);
    assert.equal(await saidBy(() => checkClusterName(undefined, [{ name: 'seed', by: 'its directory' }])), undefined);
    assert.deepEqual(asked, []);
  });

  it('must match the cluster name from the directory or from the talosconfig', async () => {
    const names = [
      { name: 'prod', by: 'its directory' },
      { name: 'blue', by: 'its talosconfig' },
    ];

    assert.equal(await saidBy(() => checkClusterName('prod', names)), undefined);
    assert.equal(await saidBy(() => checkClusterName('blue', names)), undefined);
    assert.equal(await saidBy(() => checkLiveName('seed', { clusterName: async () => 'seed' })), undefined);
    assert.equal(
      (await saidBy(() => checkClusterName('staging', names)))?.message,
      '"staging" does not match: this cluster is "prod" according to its directory and "blue" according to its talosconfig',
    );
  });

  it('is refused if the control planes report a different name', async () => {
    const said = await saidBy(() => checkLiveName('prod', { clusterName: async () => 'seed' }));

    assert.deepEqual(said, {
      exit: 'refused',
      message: '"prod" does not match: this cluster is "seed" according to its control planes',
      advice:
        'Select the right directory with --dir. If this is the cluster that you meant, use --dir and omit NAME. Nothing was changed.',
    });
  });
});
