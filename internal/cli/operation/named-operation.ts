import { basename } from 'node:path';
import { isOperationName } from '../../store/index.ts';
import type { Invocation } from '../command.ts';
import { clusterIdentity } from '../confirm.ts';
import { isPathTo } from '../open-cluster.ts';
import type { OpenedTarget } from '../open-target.ts';

/** The operation that NAME asks for. `undefined` without NAME, or if it names the cluster and none of its operations. */
export async function namedOperation(invocation: Invocation, target: OpenedTarget): Promise<string | undefined> {
  const { argument } = invocation;
  if (argument === undefined || !(await namesCluster(invocation, target))) return argument;
  return isOperationName(argument) && (await target.store.readOperation(argument)) ? argument : undefined;
}

/** Contacts no node, because these commands are needed most while the cluster is down. */
async function namesCluster(invocation: Invocation, target: OpenedTarget): Promise<boolean> {
  const { argument } = invocation;
  const folder = target.kind === 'directory' ? target.directory : target.foundThrough;
  if (folder !== undefined && (argument === basename(folder) || isPathTo(folder, invocation))) return true;
  return argument === (await clusterIdentity(target)).name;
}
