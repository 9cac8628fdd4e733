import { type Client, Code, ConnectError, createClient, type Interceptor } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport } from '@connectrpc/connect-node';
import { RotationService } from '../../proto/generated/ichor/v1/service_pb.ts';

export type Api = Client<typeof RotationService>;

/** A client of Ichor's API: Connect over HTTP/1.1, or gRPC. */
export function apiClient(
  baseUrl: string,
  { token, ca, grpc }: { token?: string | undefined; ca?: string; grpc?: true },
): Api {
  const authorize: Interceptor = (next) => (request) => {
    if (token !== undefined) request.header.set('Authorization', `Bearer ${token}`);
    return next(request);
  };
  const options = { baseUrl, interceptors: [authorize], nodeOptions: { ca } };
  return createClient(
    RotationService,
    grpc ? createGrpcTransport(options) : createConnectTransport({ ...options, httpVersion: '1.1' }),
  );
}

/** Calls every RPC of RotationService with the same request, and returns the name of each status code. */
export async function callEveryRoute(api: Api, request: object): Promise<Record<string, string>> {
  const codes: Record<string, string> = {};
  for (const { localName } of RotationService.methods) {
    const done = new AbortController();
    const result = api[localName as keyof Api](request, { signal: done.signal });
    const first: Promise<unknown> = result instanceof Promise ? result : result[Symbol.asyncIterator]().next();
    codes[localName] = await first.then(
      () => 'OK',
      (error: unknown) => Code[ConnectError.from(error).code],
    );
    done.abort();
  }
  return codes;
}
