// A KMS v2 plugin for tests: `node kms-plugin.ts NAME` serves `unix:///@NAME`. SIGHUP moves it to a new key ID.
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import { createServer } from 'node:http2';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { bytesField } from '../../pkg/etcd/protobuf.ts';

const [name = ''] = process.argv.slice(2);
const root = randomBytes(32);
const FRAME_HEADER_BYTES = 5;
const WRAP = 'id-aes256-wrap';
const WRAP_IV = Buffer.alloc(8, 0xa6);
let version = 1;

function keyOf(id: string): Buffer {
  return createHmac('sha256', root).update(id).digest();
}

/** Handles one KMS call, and returns the protobuf fields of the reply in order, starting with field 1. */
function answer(path: string | undefined, request: Buffer): (string | Buffer)[] {
  const id = `${name}-${version}`;
  if (path === '/v2.KeyManagementService/Status') return ['v2', 'ok', id];
  if (path === '/v2.KeyManagementService/Decrypt') {
    return [createDecipheriv(WRAP, keyOf(bytesField(request, 3).toString()), WRAP_IV).update(bytesField(request, 1))];
  }
  process.stdout.write(`encrypted with ${id}\n`);
  return [createCipheriv(WRAP, keyOf(id), WRAP_IV).update(bytesField(request, 1)), id];
}

function frameOf(fields: readonly (string | Buffer)[]): Buffer {
  const writer = new BinaryWriter();
  for (const [index, field] of fields.entries())
    writer.tag(index + 1, WireType.LengthDelimited).bytes(Buffer.from(field));
  const frame = Buffer.concat([Buffer.alloc(FRAME_HEADER_BYTES), writer.finish()]);
  frame.writeUInt32BE(frame.length - FRAME_HEADER_BYTES, 1);
  return frame;
}

process.on('SIGHUP', () => {
  version += 1;
});
// The plugin exits when the test that started it closes standard input.
process.stdin.resume().on('end', () => process.exit());

createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    response.end(frameOf(answer(request.url, Buffer.concat(chunks).subarray(FRAME_HEADER_BYTES))));
  });
}).listen(`\0${name}`);
