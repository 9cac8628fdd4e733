import { useCallback } from 'react';
import { api, type ClusterRef } from './client.ts';
import { usePoll } from './hooks.ts';

type Method =
  | 'CreateOperation'
  | 'PauseOperation'
  | 'ContinueOperation'
  | 'DeleteOperation'
  | 'GetCredentials'
  | 'AcknowledgeCredentials'
  | 'ApproveKeyRevision';

/** Whether the user may call a method. Undefined until the server has answered. */
export type May = (method: Method) => boolean | undefined;

/** If the server cannot say, everything is offered: it checks each call anyway. */
export function usePermissions({ namespace, cluster }: ClusterRef, name = ''): May {
  const { data, error } = usePoll(
    useCallback(
      (signal: AbortSignal) => api.getPermissions({ namespace, cluster, name }, { signal }),
      [namespace, cluster, name],
    ),
    60_000,
  );
  return (method) => data?.methods.includes(method) ?? (error && true);
}
