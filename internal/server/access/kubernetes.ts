import { Code, ConnectError } from '@connectrpc/connect';
import type { AccessQuestion } from '../../../pkg/kube/auth/access.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import type { Logger } from '../../telemetry/index.ts';
import type { Access } from './access.ts';

interface UserInfo {
  readonly username: string;
  readonly uid?: string;
  readonly groups?: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

/** Authenticates and authorizes through the Kubernetes API. Nothing is cached, so revoked access ends at once. */
export function createKubernetesAccess(client: Pick<KubeClient, 'request'>, log: Logger): Access {
  async function review<Status>(apiVersion: string, kind: string, spec: object): Promise<Partial<Status>> {
    try {
      const { status } = await client.request<{ status?: Status }>({
        method: 'POST',
        path: `/apis/${apiVersion}/${kind.toLowerCase()}s`,
        body: { apiVersion, kind, spec },
        contentType: 'application/json',
        doing: `create a ${kind}`,
        deadlineMs: 10_000,
      });
      return status ?? {};
    } catch (error) {
      // The caller may be anonymous, so the details go to the log only.
      log.warn('access review failed', { error: String(error) });
      throw new ConnectError(
        `Cannot check your access: the ${kind} failed. See the controller's log.`,
        Code.Unavailable,
      );
    }
  }

  async function may({ username, uid, groups, extra }: UserInfo, permission: AccessQuestion): Promise<boolean> {
    const spec = { user: username, uid, groups, extra, resourceAttributes: permission };
    const { allowed } = await review<{ allowed: boolean }>('authorization.k8s.io/v1', 'SubjectAccessReview', spec);
    return allowed === true;
  }

  async function authorize(user: UserInfo, permission: AccessQuestion): Promise<void> {
    if (await may(user, permission)) return;
    const { username } = user;
    const { verb, resource, name, namespace } = permission;
    log.warn('access denied', { user: username, ...permission });
    const scope = namespace ? `namespace ${namespace}` : 'all namespaces';
    throw new ConnectError(
      `User ${username} cannot ${verb} ${resource}${name ? `/${name}` : ''} in ${scope}.`,
      Code.PermissionDenied,
    );
  }

  return {
    // Any Host header is allowed, because TLS already verifies the host name.
    allowsHost: () => true,
    async authenticate(token) {
      const { authenticated, user } = await review<{ authenticated: boolean; user: UserInfo }>(
        'authentication.k8s.io/v1',
        'TokenReview',
        { token },
      );
      if (authenticated !== true || !user?.username) {
        throw new ConnectError(
          'Kubernetes does not accept this token. It may have expired, or the link or token may be incomplete.',
          Code.Unauthenticated,
        );
      }
      return {
        name: user.username,
        authorize: (permission) => authorize(user, permission),
        may: (permission) => may(user, permission),
      };
    },
  };
}
