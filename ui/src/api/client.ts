import { type Client, Code, type ConnectError, createClient, type Interceptor } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-web';
import { RotationService } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { readToken } from './token.ts';

export interface ClusterRef {
  readonly namespace: string;
  readonly cluster: string;
}

export interface OperationRef extends ClusterRef {
  readonly name: string;
}

const withToken: Interceptor = (next) => (request) => {
  request.header.set('Authorization', `Bearer ${readToken()}`);
  return next(request);
};

/** Lets the server recognise a request that the browser has resent by itself. */
const withId: Interceptor = (next) => (request) => {
  request.header.set('Ichor-Request', crypto.getRandomValues(new Uint32Array(4)).join('-'));
  return next(request);
};

export const api: Client<typeof RotationService> = createClient(
  RotationService,
  createConnectTransport({ baseUrl: location.origin, useBinaryFormat: true, interceptors: [withToken, withId] }),
);

/** Whether the server refused the request itself, so that sending it again is pointless. */
export function isRefusal({ code }: ConnectError): boolean {
  return [Code.Unauthenticated, Code.PermissionDenied, Code.NotFound, Code.InvalidArgument].includes(code);
}

/** Whether the error comes from the browser or from a proxy, and so does not say what Ichor did with the request. */
export function isUnanswered(error: ConnectError): boolean {
  return !error.metadata.has('Ichor-Response') && !isRefusal(error);
}

/** Whether a request may have taken effect, or may still do so, in spite of this error. */
export function isInconclusive(error: ConnectError): boolean {
  return isUnanswered(error) || [Code.Canceled, Code.DeadlineExceeded, Code.Internal].includes(error.code);
}

/** Keeps only the fields that identify an operation, to send them as a request. */
export function refOf({ namespace, cluster, name }: OperationRef): OperationRef {
  return { namespace, cluster, name };
}
