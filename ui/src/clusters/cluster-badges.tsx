import { timestampMs } from '@bufbuild/protobuf/wkt';
import { type ReactNode, useEffect, useState } from 'react';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { Badge, StateBadge } from '../components/feedback.tsx';
import { dateTime, span } from '../format.ts';
import { findingsOf } from './findings.ts';

/** A cluster's status badges. `isOffline` means that the server is unreachable, so the cluster's health is unknown. */
export function ClusterBadges({ cluster, isOffline }: { cluster: Cluster; isOffline: boolean }): ReactNode {
  const findings = findingsOf(cluster, Date.now());
  const { activeOperation, pairRole } = cluster;
  return (
    <div className="row">
      {activeOperation !== undefined && <StateBadge state={activeOperation.state} />}
      {activeOperation === undefined &&
        findings.length === 0 &&
        (cluster.checkedAt && !isOffline ? (
          <Badge tone="success">In sync</Badge>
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

/** Shows how long ago the nodes were read. The text updates without a message from the server. */
export function LastCheck({ cluster: { checkedAt } }: { cluster: Cluster }): ReactNode {
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = window.setInterval(() => setTicks((ticks) => ticks + 1), 5_000);
    return () => clearInterval(timer);
  }, []);
  if (checkedAt === undefined) return null;
  return <span title={dateTime(checkedAt)}>Last checked {span(Date.now() - timestampMs(checkedAt))} ago</span>;
}
