import { join } from 'node:path/posix';
import { FileInfo, type ListRequest, ListRequest_Type } from '../../../proto/generated/talos/machine.ts';
import { type Entry, listEmptyDir, volumesOn } from '../../simulator/index.ts';
import type { Boot } from './boot.ts';
import { answering } from './session.ts';

const TYPES: Readonly<Record<number, Entry['type']>> = {
  [ListRequest_Type.REGULAR]: 'file',
  [ListRequest_Type.DIRECTORY]: 'directory',
  [ListRequest_Type.SYMLINK]: 'symlink',
};

/** Talos sends Go's `fs.FileMode`, which has the type in its high bits. */
const MODES: Readonly<Record<Entry['type'], number>> = {
  file: 0o644,
  directory: 2 ** 31 + 0o777,
  symlink: 2 ** 27 + 0o777,
  socket: 2 ** 24 + 0o755,
};

/** The replies to a List call for a pod's emptyDir. */
export function emptyDirListing({ lab: { world }, machine }: Boot, request: ListRequest): FileInfo[] {
  const { root, recurse, recursionDepth } = request;
  const types = request.types.length > 0 ? request.types.flatMap((type) => TYPES[type] ?? []) : undefined;
  const limit = recursionDepth > 0 ? recursionDepth : undefined;
  const listing = { root, types, depth: recurse ? limit : 1 };
  return answering(() => listEmptyDir(world, volumesOn(world, machine), listing)).map((each) => infoOf(root, each));
}

function infoOf(root: string, { name: relativeName, type, size, modifiedAt, error }: Entry): FileInfo {
  const name = join(root, relativeName);
  if (error !== undefined) return FileInfo.fromPartial({ name, error: `open ${name}: ${error}` });
  return FileInfo.fromPartial({
    ...{ name, relativeName, size: BigInt(size), mode: MODES[type], modified: BigInt(modifiedAt / 1_000) },
    ...{ isDir: type === 'directory', link: type === 'symlink' ? '/bin/program' : '' },
  });
}
