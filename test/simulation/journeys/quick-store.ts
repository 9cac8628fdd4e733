import * as fs from 'node:fs';
import type { StoreFileSystem } from '../../../internal/store/files/file-system.ts';
import { type EmbeddedStore, type EmbeddedStoreOptions, openEmbeddedStore } from '../../../internal/store/index.ts';
import { type BundleDocument, openBundle } from '../../../pkg/bundle/index.ts';

/** A fast file system for the store: synchronous calls and no fsync. The store's own tests cover the real one. */
const files: StoreFileSystem = {
  read: async (path) => (fs.existsSync(path) ? fs.readFileSync(path) : undefined),
  list: async (directory) => (fs.existsSync(directory) ? fs.readdirSync(directory) : []),
  async facts(path) {
    const stats = fs.lstatSync(path, { throwIfNoEntry: false });
    const kind = stats?.isFile() ? 'file' : stats?.isDirectory() ? 'directory' : 'other';
    return stats && { kind, mode: stats.mode & 0o777, uid: stats.uid, size: stats.size };
  },
  create: async (path, bytes) => fs.writeFileSync(path, bytes, { flag: 'wx', mode: 0o600 }),
  append: async (path, bytes) => fs.appendFileSync(path, bytes, { mode: 0o600 }),
  rename: async (from, to) => fs.renameSync(from, to),
  link: async (from, to) => fs.linkSync(from, to),
  remove: async (path) => fs.rmSync(path, { force: true }),
  syncDirectory: async () => undefined,
  makeDirectory: async (directory) => void fs.mkdirSync(directory, { recursive: true, mode: 0o700 }),
  chmod: async (path, mode) => fs.chmodSync(path, mode),
};

const opened = new Map<string, Promise<BundleDocument>>();
const REMEMBERED = 50;

/** Opens a bundle with a cache, so that the same file is parsed only once. */
const open: typeof openBundle = (bytes, options) => {
  const key = `${options.path}\n${Buffer.from(bytes).toString('latin1')}`;
  // Whether an encrypted bundle opens depends on the credentials.
  if (key.includes('ENC[') || !key.includes('certs:')) return openBundle(bytes, options);
  const document = opened.get(key) ?? openBundle(bytes, options);
  if (opened.size >= REMEMBERED) opened.clear();
  opened.set(key, document);
  return document;
};

export function openQuickStore(options: EmbeddedStoreOptions): Promise<EmbeddedStore> {
  return openEmbeddedStore({ ...options, files, open });
}
