import { Metadata } from '../../../proto/generated/talos/common.ts';
import { CODE_NAMES, type GrpcError } from './grpc.ts';

/**
 * Merges the replies of several nodes as apid does (siderolabs/grpc-proxy `proxy/handler_one2many.go`). It does not
 * decode the messages. It relies on every reply being `{messages = 1}` and on every message having `metadata = 1`,
 * which it appends.
 */

/** The protobuf tag byte of field number 1, with the length-delimited wire type. */
const FIELD_1 = 0x0a;

/** The reply of one machine to a unary call, with its name in every message. */
export function namedReply(reply: Buffer, hostname: string): Buffer {
  return Buffer.concat(fieldsOf(reply).map((message) => field(namedMessage(message, hostname))));
}

/** One message of a stream, with the name of the machine that it is from. */
export function namedMessage(message: Buffer, hostname: string): Buffer {
  return Buffer.concat([message, field(metadata({ hostname, error: '', status: undefined }))]);
}

/** Builds the message that reports a failed call to one node. */
export function failedMessage(hostname: string, { code, message }: GrpcError): Buffer {
  const error = `rpc error: code = ${CODE_NAMES[code] ?? code} desc = ${message}`;
  return field(metadata({ hostname, error, status: { code, message, details: [] } }));
}

/** Wraps one message as a unary reply. */
export function asReply(message: Buffer): Buffer {
  return field(message);
}

function metadata(message: Metadata): Buffer {
  return Buffer.from(Metadata.encode(message).finish());
}

function field(content: Buffer): Buffer {
  return Buffer.concat([Buffer.from([FIELD_1]), varint(content.length), content]);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  while (rest > 0x7f) {
    bytes.push((rest & 0x7f) | 0x80);
    rest >>>= 7;
  }
  return Buffer.from([...bytes, rest]);
}

/** Splits a unary Talos reply into its messages. They are all in protobuf field 1, and there is no other field. */
function fieldsOf(reply: Buffer): Buffer[] {
  const found: Buffer[] = [];
  for (let at = 0; at < reply.length;) {
    if (reply[at] !== FIELD_1) throw new Error('a reply that is no list of messages cannot be told apart by machine');
    let length = 0;
    let shift = 0;
    at += 1;
    for (let more = true; more; at += 1) {
      const byte = reply[at] ?? 0;
      length |= (byte & 0x7f) << shift;
      shift += 7;
      more = byte >= 0x80;
    }
    found.push(reply.subarray(at, at + length));
    at += length;
  }
  return found;
}
