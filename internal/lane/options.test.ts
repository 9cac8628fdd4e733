import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { aSnapshot } from '../../test/builders/snapshot.ts';
import { readAudit } from './audit.ts';
import { problemWith } from './options.ts';
import { collectSnapshot, isWhole } from './snapshot.ts';
import { STEPS } from './steps/index.ts';

describe('the options of `ichor cluster verify`', () => {
  it('reject an unknown step, and --power-off without --power-on', () => {
    assert.equal(problemWith({ only: ['before', 'etcd'], powerOff: 'x', powerOn: 'y' }), undefined);
    assert.equal(
      problemWith({ only: ['etcd', 'nothing'] }),
      `unknown step "nothing"; valid steps: ${STEPS.map((step) => step.id).join(', ')}`,
    );
    assert.equal(problemWith({ powerOff: 'x' }), '--power-off and --power-on must be used together');
  });
});

describe('the steps of `ichor cluster verify`', () => {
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
