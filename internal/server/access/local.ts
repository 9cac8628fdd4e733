import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import { Code, ConnectError } from '@connectrpc/connect';
import type { Access } from './access.ts';

/** Access for `ichor ui`: whoever has this launch's random token acts as `user`, who owns the directory. */
export function createLocalAccess(user: string): Access & { readonly token: string } {
  const token = randomBytes(32).toString('base64url');
  return {
    token,
    // Stops DNS rebinding. Any port is allowed, so that an SSH tunnel works.
    allowsHost: (host) => /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/i.test(host),
    async authenticate(given) {
      // The length of a token is no secret.
      if (given.length < token.length) {
        throw new ConnectError(
          'The link or token is incomplete. Copy the whole link that ichor ui printed.',
          Code.Unauthenticated,
        );
      }
      if (given.length > token.length) {
        throw new ConnectError(
          'The link or token is too long. Copy only the link that ichor ui printed, with nothing after it.',
          Code.Unauthenticated,
        );
      }
      if (!timingSafeEqual(hash('sha256', given, 'buffer'), hash('sha256', token, 'buffer'))) {
        throw new ConnectError(
          'The token changes each time ichor ui starts. Open the link that it printed.',
          Code.Unauthenticated,
        );
      }
      return { name: user, authorize: () => Promise.resolve(), may: async () => true };
    },
  };
}
