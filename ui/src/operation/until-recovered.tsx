import { timestampMs } from '@bufbuild/protobuf/wkt';
import { useCallback, useEffect, useRef } from 'react';
import { api, type ClusterRef } from '../api/client.ts';
import { usePoll } from '../api/hooks.ts';

/** Calls `onRecovered` once a reading that is newer than this component finds every control plane healthy. */
export function UntilRecovered({ namespace, cluster, onRecovered }: ClusterRef & { onRecovered: () => void }): null {
  const { data } = usePoll(
    useCallback((signal: AbortSignal) => api.getCluster({ namespace, cluster }, { signal }), [namespace, cluster]),
    2_000,
  );
  // Readings are compared with each other, because the browser's clock may differ from the server's.
  const firstAt = useRef<number>(undefined);
  useEffect(() => {
    if (data?.cluster?.checkedAt === undefined) return;
    const checkedAt = timestampMs(data.cluster.checkedAt);
    firstAt.current ??= checkedAt;
    const planes = data.nodes.filter(({ role }) => role === 'controlplane');
    if (checkedAt > firstAt.current && planes.length > 0 && planes.every(({ problem }) => problem === ''))
      onRecovered();
  }, [data, onRecovered]);
  return null;
}
