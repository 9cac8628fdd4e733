import { gunzipSync } from 'node:zlib';
import { Empty } from '../../../proto/generated/google/protobuf/empty.ts';
import type { Data } from '../../../proto/generated/talos/common.ts';
import {
  ListRequest,
  ListRequest_Type,
  MachineServiceService,
  ReadRequest,
} from '../../../proto/generated/talos/machine.ts';
import { Secret } from '../../pki/index.ts';
import type { CallKind } from '../invoke.ts';
import type { TalosMachine } from '../machine.ts';
import { TransportFailure } from '../transport/failure.ts';
import { MAX_MESSAGE_BYTES } from '../transport/grpc-channel.ts';
import { type CallContext, refuseError } from './context.ts';
import { readTarEntry } from './tar.ts';

export type FileCalls = Pick<TalosMachine, 'readFile' | 'filesBelow' | 'kubeconfig'>;

/** The calls that list files, or read a file or a kubeconfig from the node as a byte stream. */
export function createFileCalls({ invoker, deadlines }: CallContext): FileCalls {
  async function collect(kind: CallKind, chunks: AsyncIterable<Data>, maxBytes: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of chunks) {
      refuseError(invoker, kind, chunk);
      bytes += chunk.bytes.length;
      if (bytes > maxBytes) {
        throw invoker.failure(kind, new TransportFailure('too-large', 'not-done', `more than ${maxBytes} bytes`));
      }
      parts.push(chunk.bytes);
    }
    return Buffer.concat(parts);
  }

  return {
    readFile(path, options = {}) {
      const kind = { call: `Read ${path}`, deadlineMs: deadlines.streamMs };
      const chunks = invoker.stream(MachineServiceService.read, ReadRequest.fromPartial({ path }), kind, options);
      return collect(kind, chunks, options.maxBytes ?? MAX_MESSAGE_BYTES);
    },

    async *filesBelow(root, options) {
      const kind = { call: `List ${root}`, deadlineMs: deadlines.readMs };
      const request = ListRequest.fromPartial({ root, recurse: true, types: [ListRequest_Type.REGULAR] });
      for await (const file of invoker.stream(MachineServiceService.list, request, kind, options)) {
        refuseError(invoker, kind, file);
        if (file.error !== '') throw invoker.failure(kind, new TransportFailure('refused', 'not-done', file.error));
        yield { path: file.relativeName, size: Number(file.size), modifiedAt: Number(file.modified) * 1_000 };
      }
    },

    async kubeconfig(options) {
      // Use the short read deadline, as `issueClient` does: this stream is only a few kilobytes, and a user is waiting.
      const kind = { call: 'Kubeconfig', deadlineMs: deadlines.readMs };
      const chunks = invoker.stream(MachineServiceService.kubeconfig, Empty.create(), kind, options);
      const archive = await collect(kind, chunks, MAX_MESSAGE_BYTES);
      try {
        const entry = readTarEntry(gunzipSync(archive, { maxOutputLength: MAX_MESSAGE_BYTES }), 'kubeconfig');
        return Secret.of('kubeconfig', entry.toString('utf8'));
      } catch {
        const detail = 'the reply is not a tar.gz with a kubeconfig in it';
        throw invoker.failure(kind, new TransportFailure('malformed', 'not-done', detail));
      }
    },
  };
}
