import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { BundleError } from '../../pkg/bundle/index.ts';
import { StoreError } from '../store/index.ts';
import { explainError } from './cli-error.ts';

describe('explainError', () => {
  it('says why the command ended, and not what failed on the way out', () => {
    const full = new StoreError('disk-full', 'operations/x.yaml', 'could not write it: the disk is full');
    const lock = new StoreError('disk-full', 'lock/owner', 'could not release the lock: the disk is full');

    const { exit, message } = explainError(new SuppressedError(lock, full));

    assert.deepEqual([exit, message], ['directory', 'operations/x.yaml: could not write it: the disk is full']);
  });

  it('takes what Ctrl-C broke off for no mistake', () => {
    const { exit, message } = explainError(new DOMException('This operation was aborted', 'AbortError'));

    assert.deepEqual([exit, message], ['detached', 'interrupted; run the same command again']);
  });

  it.each([
    ['identity', 'directory', 'Pass the age identity with --identity FILE.'],
    ['passphrase', 'directory', 'Run in a terminal to be prompted, or set ICHOR_PASSPHRASE.'],
    ['recipient', 'usage', 'Check --recipient. Nothing was written.'],
    ['encrypted', 'directory', undefined],
  ] as const)('says what to give for a bundle that needs something: %s', (kind, exit, advice) => {
    const found = explainError(new BundleError(kind, { path: 'secrets.yaml' }, 'needs something'));

    assert.deepEqual(found, { exit, message: 'secrets.yaml: needs something', advice });
  });
});
