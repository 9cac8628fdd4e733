import { timestampMs } from '@bufbuild/protobuf/wkt';
import { type ReactNode, useEffect, useState } from 'react';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { Badge, StateBadge } from '../components/feedback.tsx';
import { dateTime, span } from '../format.ts';
import { findingsOf } from './findings.ts';

/** How old a reading may be for a badge to present it as the current state. */
const RECENT_MS = 60_000;

/** A cluster's status badges. `isOffline` means that the server is unreachable, so the cluster's health is unknown. */
export function ClusterBadges({ cluster, isOffline }: { cluster: Cluster; isOffline: boolean }): ReactNode {
  const findings = findingsOf(cluster, Date.now());
  const ageMs = useReadingAge(cluster);
  const { activeOperation, pairRole } = cluster;
  return (
    <div className="row">
      {activeOperation !== undefined && (
        <StateBadge state={activeOperation.state} aborting={activeOperation.aborting} />
      )}
      {activeOperation === undefined &&
        findings.length === 0 &&
        (ageMs !== undefined && !isOffline ? (
          <Badge tone={ageMs > RECENT_MS ? 'neutral' : 'success'}>
            {ageMs > RECENT_MS ? `In sync ${span(ageMs)} ago` : 'In sync'}
          </Badge>
        ) : (
          <Badge tone="neutral">{isOffline ? 'Unknown' : 'Not checked yet'}</Badge>
        ))}
      {pairRole !== '' && (
        <Badge tone="info" icon="server">
          Pair: {pairRole === 'Unknown' ? 'role unknown' : pairRole}
        </Badge>
      )}
      {findings.map(({ tone, label }) => (
        <Badge key={label} tone={tone}>
          {label}
        </Badge>
      ))}
    </div>
  );
}

/** How long ago the nodes were read. It updates without a message from the server. */
function useReadingAge({ checkedAt }: Cluster): number | undefined {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = window.setInterval(() => setTicks((ticks) => ticks + 1), 5_000);
    return () => clearInterval(timer);
  }, []);
  return checkedAt && Date.now() - timestampMs(checkedAt);
}

export function LastCheck({ cluster }: { cluster: Cluster }): ReactNode {
  const ageMs = useReadingAge(cluster);
  if (ageMs === undefined) return null;
  return <span title={dateTime(cluster.checkedAt)}>Last checked {span(ageMs)} ago</span>;
}
