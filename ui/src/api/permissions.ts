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

/** The user's permissions. If they cannot be loaded, every action is offered, because the server checks each call. */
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
