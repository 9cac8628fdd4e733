import { hostname } from 'node:os';
import { whoAmI } from '../../pkg/kube/index.ts';
import type { Invocation } from './command.ts';
import type { OpenedTarget } from './open-target.ts';

/** Who runs this command, for the operation's report: the Kubernetes user for a TalosCluster, else `user@host`. */
export async function requester({ environment: { env } }: Invocation, cluster: OpenedTarget): Promise<string> {
  const known = cluster.kind === 'controller' ? await whoAmI(cluster.client).catch(() => undefined) : undefined;
  return known?.user ?? `${env.USER ?? env.LOGNAME ?? 'unknown'}@${hostname()}`;
}
