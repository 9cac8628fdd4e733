import { basename, dirname } from 'node:path/posix';
import { gzipSync } from 'node:zlib';
import { FileInfo, MachineServiceService } from '../../../proto/generated/talos/machine.ts';
import { PODS_DIRECTORY } from '../../simulator/index.ts';
import { AUDIT_DIRECTORY, auditFilesOf } from '../request-logs.ts';
import type { Boot } from './boot.ts';
import { emptyDirListing } from './empty-dirs.ts';
import { dataOf, tarOf } from './file-calls.ts';
import { fileOf } from './files.ts';
import { CODE, GrpcError, type Route, streaming } from './grpc.ts';
import type { Session } from './session.ts';

/** List, which supports only the audit directory and pods' emptyDirs, and Copy, which supports only files. */
export const LOG_ROUTES: readonly Route<Session>[] = [
  streaming(MachineServiceService.list, function* ({ boot }: Session, request) {
    const { root } = request;
    if (root.startsWith(`${PODS_DIRECTORY}/`)) return yield* emptyDirListing(boot, request);
    if (root.replace(/\/$/, '') !== AUDIT_DIRECTORY) {
      throw new GrpcError(CODE.unimplemented, `a lab lists only ${AUDIT_DIRECTORY} and emptyDirs`);
    }
    for (const [name, { bytes, modifiedAt }] of auditFilesOf(boot.machine, boot.lab.world.clock.now())) {
      const facts = { size: BigInt(bytes), mode: 0o600, modified: BigInt(Math.floor(modifiedAt / 1_000)) };
      yield FileInfo.fromPartial({ name: `${AUDIT_DIRECTORY}/${name}`, relativeName: name, ...facts });
    }
  }),
  streaming(MachineServiceService.copy, function* ({ boot }: Session, { rootPath }) {
    const content = auditFileOf(boot, rootPath) ?? fileOf(boot, rootPath);
    if (content === 'directory') throw new GrpcError(CODE.unimplemented, 'a lab copies only single files');
    if (content === undefined) throw new GrpcError(CODE.unknown, `stat ${rootPath}: no such file or directory`);
    yield* dataOf(gzipSync(tarOf(basename(rootPath), content), { level: 1 }));
  }),
];

function auditFileOf({ machine, lab }: Boot, path: string): Buffer | undefined {
  if (dirname(path) !== AUDIT_DIRECTORY) return undefined;
  const file = auditFilesOf(machine, lab.world.clock.now()).get(basename(path));
  return file && Buffer.from(file.lines.join(''));
}
