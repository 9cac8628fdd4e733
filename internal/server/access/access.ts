import { Code, ConnectError } from '@connectrpc/connect';
import type { AccessQuestion } from '../../../pkg/kube/access.ts';

/** An authenticated user, for the duration of one call. */
export interface Caller {
  readonly name: string;
  /** Errors: PermissionDenied. */
  authorize(permission: AccessQuestion): Promise<void>;
}

/** Decides who may use the server. */
export interface Access {
  /** Whether the server answers under this Host header. */
  allowsHost(host: string): boolean;
  /** Errors: Unauthenticated. */
  authenticate(token: string): Promise<Caller>;
}

/** Errors: Unauthenticated. */
export function bearerToken(headers: Headers): string {
  const [, token] = /^Bearer +(\S+)$/i.exec(headers.get('Authorization') ?? '') ?? [];
  if (token === undefined)
    throw new ConnectError('Send a token in the header "Authorization: Bearer TOKEN".', Code.Unauthenticated);
  return token;
}
