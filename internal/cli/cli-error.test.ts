import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { BundleError } from '../../pkg/bundle/index.ts';
import { StoreError } from '../store/index.ts';
import { explainError } from './cli-error.ts';

describe('explainError, which turns an error into a message and an exit code', () => {
  it('reports the original error if the cleanup after that error also fails', () => {
    const full = new StoreError('disk-full', 'operations/x.yaml', 'could not write it: the disk is full');
    const lock = new StoreError('disk-full', 'lock/owner', 'could not release the lock: the disk is full');

    const { exit, message } = explainError(new SuppressedError(lock, full));

    assert.deepEqual([exit, message], ['directory', 'operations/x.yaml: could not write it: the disk is full']);
  });

  it('reports Ctrl-C as an interruption, not as a failure', () => {
    const { exit, message } = explainError(new DOMException('This operation was aborted', 'AbortError'));

    assert.deepEqual([exit, message], ['detached', 'interrupted; run the same command again']);
  });

  it.each([
    ['identity', 'directory', 'Pass the age identity with --identity FILE.'],
    ['passphrase', 'directory', 'Run in a terminal to be prompted, or set ICHOR_PASSPHRASE.'],
    ['recipient', 'usage', 'Check --recipient. Nothing was written.'],
    ['encrypted', 'directory', undefined],
  ] as const)('gives the exit code and advice for a bundle error of kind %s', (kind, exit, advice) => {
    const found = explainError(new BundleError(kind, { path: 'secrets.yaml' }, 'needs something'));

    assert.deepEqual(found, { exit, message: 'secrets.yaml: needs something', advice });
  });
});
