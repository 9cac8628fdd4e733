import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type OperationStatus, pendingStatus, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { type EmbeddedStore, openEmbeddedStore } from './directory-store.ts';

const spec = { type: 'CARotation', paused: false, restartWorkloads: 'Never', previousBundle: 'Archive' } as const;
let top: string;
let directory: string;
let store: EmbeddedStore;

const git = (...args: string[]) =>
  execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...args], { cwd: top }).toString();
const read = async () => (await (await openEmbeddedStore({ directory })).listOperations())[0] as TalosOperation;
const outcome = async () => (await read()).status.caRotation.workloads?.[0]?.outcome;
const later = () => join(directory, 'operations/.outcomes/one.json');

function judged(outcome: 'Unknown' | 'Down' | 'Working'): OperationStatus {
  const status = pendingStatus();
  const workloads = [{ owner: 'apps/Deployment/web', action: 'Left' as const, outcome }];
  return { ...status, stage: 'Done', caRotation: { ...status.caRotation, workloads } };
}

// A rotation ends with a workload down, and the owner commits the directory.
beforeEach(async () => {
  top = mkdtempSync(join(tmpdir(), 'ichor-outcomes-'));
  directory = join(top, 'prod');
  mkdirSync(directory);
  writeFileSync(join(directory, 'secrets.yaml'), bundleFixture('secrets-v1.14.txt'), { mode: 0o600 });
  git('init', '-q');
  store = await openEmbeddedStore({ directory });
  await store.acquireLock({ purpose: 'a rotation' });
  const created = await store.createOperation({ name: 'one', spec });
  await store.keepOutcomes?.(await store.updateOperation(created, { status: judged('Unknown') }), judged('Down'));
  await store.releaseLock();
  git('add', '-A');
  git('add', '-f', 'prod/.gitignore');
  git('commit', '-qm', 'rotate');
});

afterEach(() => rmSync(top, { recursive: true, force: true }));

it("puts the outcomes of the rotation's own summary in the file that git tracks", () => {
  expect(git('show', 'HEAD:prod/operations/one.yaml')).toContain('outcome: Down');
});

it.each([false, true])('keeps later outcomes where git sees no change (with the lock: %s)', async (isLocked) => {
  if (isLocked) await store.acquireLock({ purpose: 'a rotation that is not due' });
  await store.keepOutcomes?.(await read(), judged('Working'));
  expect(await outcome()).toBe('Working');
  expect(git('status', '--porcelain')).toBe('');
});

it('adds no rule to a .gitignore that was committed', async () => {
  mkdirSync(join(directory, 'clusterconfig'));
  writeFileSync(join(directory, 'clusterconfig/talosconfig'), '');
  await read();
  expect(git('status', '--porcelain')).toBe('');
});

it('keeps later outcomes when the operation changes', async () => {
  await store.keepOutcomes?.(await read(), judged('Working'));
  await store.updateOperation(await read(), { annotations: { ticket: '1' } });
  expect(await outcome()).toBe('Working');
});

it.each([
  ['missing', () => rmSync(later())],
  ['truncated', () => writeFileSync(later(), '{"uid":')],
  ['invalid', () => writeFileSync(later(), '{"workloads":3}')],
])('ignores a file that is %s, and writes it again', async (_name, damage) => {
  await store.keepOutcomes?.(await read(), judged('Working'));
  damage();
  expect(await outcome()).toBe('Down');
  await store.keepOutcomes?.(await read(), judged('Working'));
  expect(await outcome()).toBe('Working');
});

it.each([{ resourceVersion: '1' }, { uid: 'another' }])('ignores the outcomes of %o', async (other) => {
  const seen = await read();
  await store.keepOutcomes?.({ ...seen, metadata: { ...seen.metadata, ...other } }, judged('Working'));
  expect(await outcome()).toBe('Down');
});
