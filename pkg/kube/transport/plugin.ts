import type { RequestOptions } from 'node:https';
import type { KubeConfig, User } from '@kubernetes/client-node';
import { clientKeyInUse, Secret } from '../../pki/index.ts';
import type { Credentials, ResolvedCredentials } from './client.ts';
import { forgetLogin, logIn } from './login.ts';
import type { LoginPlugin } from './login-process.ts';
import { restoreTokenFiles } from './token-files.ts';

const OIDC_EXPIRED =
  'its OIDC token is missing or has expired. To renew it, run kubectl version with the same kubeconfig and context, or log in again';

/**
 * Credentials that a kubeconfig refers to but does not contain: an exec plugin (cloud logins), an auth provider, a
 * token file or key files.
 *
 * Ichor runs an exec plugin itself, because the library hides its prompts and cannot stop it.
 *
 * The rest is resolved by @kubernetes/client-node, which handles caching and expiry and is loaded only for such a
 * kubeconfig. This package uses it for nothing else, for measured reasons: its informer does not recover from a failed
 * reconnect, it opens a TLS connection for each call, its typed API drops unknown fields, it chooses content types
 * itself, and it cannot say whether a failed call may have taken effect.
 */
export function pluginCredentials(
  kubeconfig: string,
  about: { where: string; userName: string; context: string | undefined; directory: string | undefined },
  login?: LoginPlugin,
): Credentials {
  let loading: Promise<KubeConfig> | undefined;

  async function load(): Promise<KubeConfig> {
    const library = await import('@kubernetes/client-node');
    const config = new library.KubeConfig();
    config.loadFromString(kubeconfig);
    config.users = config.users.map((user) => ({ ...withoutRefreshToken(user), exec: undefined }));
    restoreTokenFiles(config, kubeconfig, about.directory ?? '.');
    if (about.context !== undefined) config.setCurrentContext(about.context);
    if (about.directory !== undefined) config.makePathsAbsolute(about.directory);
    return config;
  }

  return {
    kind: 'plugin',
    name: `user "${about.userName}" of ${about.where}`,
    mayPrompt: login?.host !== undefined,
    onRejected: () => login && forgetLogin(login),
    async resolve(): Promise<ResolvedCredentials> {
      loading ??= load();
      const options: RequestOptions = {};
      const config = await loading;
      await config.applyToHTTPSOptions(options);
      const resolved = { ...(login && (await logIn(login))), ...readOptions(options) };
      if (resolved.token === undefined && resolved.certificatePem === undefined) {
        const isOidc = config.getCurrentUser()?.authProvider?.name === 'oidc';
        throw new Error(isOidc ? OIDC_EXPIRED : 'the plugin returned no token and no certificate');
      }
      return resolved;
    },
  };
}

/** Only kubectl renews an OIDC token. A refresh token may work just once, and Ichor would not save the next one. */
function withoutRefreshToken(user: User): User {
  if (user.authProvider?.name !== 'oidc') return user;
  return { ...user, authProvider: { name: 'oidc', config: { ...user.authProvider.config, 'refresh-token': '' } } };
}

function readOptions(options: RequestOptions): ResolvedCredentials {
  const headers = options.headers as Readonly<Record<string, string | undefined>> | undefined;
  const token = headers?.Authorization?.replace(/^Bearer /, '').trim();
  const certificatePem = options.cert === undefined ? undefined : String(options.cert);
  return {
    ...(token === undefined || token === '' ? {} : { token: Secret.of('bearer-token', token) }),
    ...(certificatePem === undefined || options.key === undefined
      ? {}
      : { certificatePem, key: clientKeyInUse(Secret.of('private-key', String(options.key))) }),
  };
}
