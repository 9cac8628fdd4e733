import { type ClusterStore, createProcesses } from '../../store/index.ts';

/** What to say if the process that holds a directory's lock is suspended, as by Ctrl-Z. */
export async function suspendedRunner(
  store: Pick<ClusterStore, 'lockOwner'>,
): Promise<{ readonly message: string; readonly advice: string } | undefined> {
  const owner = await store.lockOwner?.();
  if (owner === undefined || !createProcesses().isSuspended(owner)) return undefined;
  return {
    message: `process ${owner.pid}, which runs it, is suspended`,
    advice: `Continue that process with fg in its terminal, or with kill -CONT ${owner.pid}.`,
  };
}
