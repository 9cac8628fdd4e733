import { describe, expect, it } from 'vitest';
import { Data } from '../../../proto/generated/talos/common.ts';
import { HostnameResponse } from '../../../proto/generated/talos/machine.ts';
import { CODE, GrpcError } from './grpc.ts';
import { asReply, failedMessage, namedMessage, namedReply } from './one-to-many.ts';

describe('the replies to a call that is proxied to several nodes', () => {
  it("merge into one list with the node's address in each message, for short and long messages", () => {
    const replies = ['cp1', 'x'.repeat(300)].map((hostname) =>
      Buffer.from(HostnameResponse.encode({ messages: [{ metadata: undefined, hostname }] }).finish()),
    );

    const bytes = Buffer.concat(replies.map((reply, index) => namedReply(reply, `10.0.0.${index}`)));

    expect(HostnameResponse.decode(bytes).messages).toMatchObject([
      { metadata: { hostname: '10.0.0.0', error: '' }, hostname: 'cp1' },
      { metadata: { hostname: '10.0.0.1', error: '' }, hostname: 'x'.repeat(300) },
    ]);
  });

  it('contain a Go-style gRPC error for an unreachable node', () => {
    const failed = failedMessage('10.0.0.1', new GrpcError(CODE.unavailable, 'connection refused'));

    expect(HostnameResponse.decode(asReply(failed)).messages[0]?.metadata).toEqual({
      hostname: '10.0.0.1',
      error: 'rpc error: code = Unavailable desc = connection refused',
      status: { code: 14, message: 'connection refused', details: [] },
    });
  });

  it("carry the node's name in each message of a stream", () => {
    const chunk = Buffer.from(Data.encode({ metadata: undefined, bytes: Buffer.from('abc') }).finish());

    expect(Data.decode(namedMessage(chunk, 'cp1'))).toMatchObject({
      metadata: { hostname: 'cp1' },
      bytes: Buffer.from('abc'),
    });
  });
});
