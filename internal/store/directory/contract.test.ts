import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { storeContract } from '../../../test/support/store-contract.ts';
import { openEmbeddedStore } from './directory-store.ts';

storeContract(async (bundle) => {
  const directory = await mkdtemp(join(tmpdir(), 'ichor-contract-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'secrets.yaml'), bundle, { mode: 0o600 });
  const holder = await openEmbeddedStore({ directory });
  const lock = await holder.acquireLock({ purpose: 'contract test' });
  return { holder, other: await openEmbeddedStore({ directory }), loseLock: () => lock.release() };
});
