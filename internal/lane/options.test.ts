import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { aSnapshot } from '../../test/builders/snapshot.ts';
import { readAudit } from './audit.ts';
import { LANE_USAGE, readOptions } from './options.ts';
import { collectSnapshot, isWhole } from './snapshot.ts';
import { STEPS } from './steps/index.ts';

describe('parsing the options of the cluster verification script', () => {
  it('rejects a missing --dir, an unknown option or step, and --power-off without --power-on', () => {
    assert.throws(() => readOptions([]), { message: '--dir is required' });
    assert.throws(() => readOptions(['--dir', '.', '--only', 'etcd,nothing']), {
      message: `unknown step "nothing"; valid steps: ${STEPS.map((step) => step.id).join(', ')}`,
    });
    assert.throws(() => readOptions(['--dir', '.', '--power-off', 'x']), {
      message: '--power-off and --power-on must be used together',
    });
    assert.throws(() => readOptions(['--dri', '.']), /Unknown option '--dri'/);
  });

  it('lists every step in --help', () => {
    assert.equal(readOptions(['--help']), 'help');
    for (const { id } of STEPS) assert.match(LANE_USAGE, new RegExp(`^ {2}${id} `, 'm'));
  });
});

describe('the steps of `ichor cluster verify`', () => {
  it('cover all 11 items of the checklists for verification on real hardware', () => {
    const stands = STEPS.flatMap((step) => step.stands);

    for (const [list, length] of [
      ['first', 7],
      ['second', 4],
    ] as const) {
      for (let number = 1; number <= length; number += 1) {
        assert.ok(stands.includes(`${list} list, ${number}`), `${list} list, ${number}`);
      }
    }
  });

  it('are ordered so that each step comes after the steps that it depends on', () => {
    STEPS.forEach(({ id, needs = [] }, index) => {
      const before = STEPS.slice(0, index).map((step) => step.id);
      for (const need of needs) assert.ok(before.includes(need), `${id} needs ${need}`);
    });
  });
});

describe('downloading an etcd snapshot', () => {
  it('accepts a snapshot that ends in its own SHA-256', async () => {
    const taken = await collectSnapshot(aSnapshot('rows'));

    assert.ok(taken.ok);
    assert.equal(taken.sha256, createHash('sha256').update('rows').digest('hex'));
  });

  it('rejects a truncated snapshot', async () => {
    async function* short() {
      yield Buffer.from('rows');
    }

    assert.deepEqual(await collectSnapshot(short()), {
      ok: false,
      problem: 'its 4 bytes do not end in their SHA-256',
    });
    assert.equal(isWhole(Buffer.alloc(64)), false);
  });
});

describe('reading the audit log of a cluster directory', () => {
  it('returns nothing without an audit log, and skips a line that is still being written', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'ichor-lane-'));
    try {
      assert.deepEqual(await readAudit(folder), []);
      await writeFile(join(folder, 'audit.jsonl'), '{"effect":"reboot","phase":"before"}\n{"effect":"reb');

      assert.deepEqual(await readAudit(folder), [{ effect: 'reboot', phase: 'before' }]);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
});
