import { basename, dirname } from 'node:path';
import type { StoreFileSystem } from '../files/file-system.ts';

/** A file system over a map from paths to contents. Directories are implicit. */
export function memoryFiles(contents: Map<string, Uint8Array>): StoreFileSystem {
  const put = async (path: string, bytes: Uint8Array): Promise<void> => void contents.set(path, bytes);
  const remove = async (path: string): Promise<void> => void contents.delete(path);
  const bytesOf = (path: string): Uint8Array => contents.get(path) ?? new Uint8Array();
  const nothing = (): Promise<void> => Promise.resolve();
  return {
    read: async (path) => contents.get(path),
    list: async (directory) =>
      [...contents.keys()].filter((path) => dirname(path) === directory).map((path) => basename(path)),
    async facts(path) {
      if (contents.has(path)) return { kind: 'file', mode: 0o600, uid: 0, size: bytesOf(path).length };
      const hasFiles = [...contents.keys()].some((file) => dirname(file) === path);
      return hasFiles ? { kind: 'directory', mode: 0o700, uid: 0, size: 0 } : undefined;
    },
    create: put,
    append: (path, bytes) => put(path, Buffer.concat([bytesOf(path), bytes])),
    rename: (from, to) => put(to, bytesOf(from)).then(() => remove(from)),
    async link(from, to) {
      if (contents.has(to)) throw Object.assign(new Error(`${to} exists`), { code: 'EEXIST' });
      await put(to, bytesOf(from));
    },
    remove,
    syncDirectory: nothing,
    makeDirectory: nothing,
    chmod: nothing,
  };
}
