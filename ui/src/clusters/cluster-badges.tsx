import type { ReactNode } from 'react';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { Badge, StateBadge } from '../components/feedback.tsx';
import { findingsOf } from './findings.ts';

export function ClusterBadges({ cluster }: { cluster: Cluster }): ReactNode {
  const findings = findingsOf(cluster, Date.now());
  const { activeOperation, pairRole } = cluster;
  return (
    <div className="row">
      {activeOperation !== undefined && <StateBadge state={activeOperation.state} />}
      {activeOperation === undefined &&
        findings.length === 0 &&
        (cluster.checkedAt ? <Badge tone="success">In sync</Badge> : <Badge tone="neutral">Not checked yet</Badge>)}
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
