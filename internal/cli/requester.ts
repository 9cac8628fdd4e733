import { hostname } from 'node:os';
import { whoAmI } from '../../pkg/kube/index.ts';
import type { Invocation } from './command.ts';
import type { OpenedTarget } from './open-target.ts';

/** The Kubernetes user for a TalosCluster, otherwise `user@host`. The report of the operation shows it. */
export async function requester({ environment: { env } }: Invocation, cluster: OpenedTarget): Promise<string> {
  const known = cluster.kind === 'controller' ? await whoAmI(cluster.client).catch(() => undefined) : undefined;
  return known?.user ?? `${env.USER ?? env.LOGNAME ?? 'unknown'}@${hostname()}`;
}
