import { type ReactNode, useCallback } from 'react';
import { Link } from 'react-aria-components';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import type { Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { api, type ClusterRef } from '../api/client.ts';
import { useStream } from '../api/hooks.ts';
import { usePermissions } from '../api/permissions.ts';
import { Command, Instructions } from '../components/command.tsx';
import { Badge, Lines, Notice, StateBadge } from '../components/feedback.tsx';
import { Card, Empty, Page } from '../components/layout.tsx';
import { Loaded } from '../components/loaded.tsx';
import { Paged } from '../components/paged.tsx';
import { dateTime } from '../format.ts';
import { awaitsRestarts } from '../operation/awaited.tsx';
import { WorkloadsBadge } from '../operation/workloads.tsx';
import { Approval } from '../policies/approval.tsx';
import { nextRunText } from '../policies/next-run.ts';
import { operationPath } from '../routes.ts';
import { StartButton } from '../start/start-dialog.tsx';
import { targetList, targetTitle } from '../targets.ts';
import { Assessment, type AssessmentProps } from './assessment.tsx';
import { ClusterBadges, LastCheck } from './cluster-badges.tsx';
import { expiryTone, policyLook } from './findings.ts';
import { Nodes } from './nodes.tsx';
import { Timeline } from './timeline.tsx';

function newestFirst(a: Operation, b: Operation): number {
  return Number((b.createdAt?.seconds ?? 0n) - (a.createdAt?.seconds ?? 0n));
}

export function ClusterPage({ target }: { target: ClusterRef }): ReactNode {
  const watch = useCallback(
    async function* (signal: AbortSignal) {
      for await (const { cluster, nodes, operations, aborted } of api.watchCluster(target, { signal }))
        yield cluster && { cluster, nodes, operations: [...operations, ...aborted].sort(newestFirst) };
    },
    [target],
  );
  const remote = useStream(watch);
  const mayRotate = usePermissions(target)('CreateOperation');
  const cluster = remote.data?.cluster;
  const active = cluster?.activeOperation;
  // Keep the start button mounted, so that its open dialog survives when another operation starts or ends.
  const action = (
    <>
      {mayRotate && cluster && <StartButton target={target} cluster={cluster} />}
      {active !== undefined && (
        <Link className="button primary" href={operationPath({ ...target, name: active.name })}>
          View rotation
        </Link>
      )}
    </>
  );
  return (
    <Page
      title={target.cluster}
      error={remote.error}
      parents={[{ title: 'Clusters', href: '/' }]}
      badges={cluster && <ClusterBadges cluster={cluster} isOffline={remote.error !== undefined} />}
      subtitle={
        <>
          {target.namespace && `Namespace ${target.namespace}. `}
          {cluster && <LastCheck cluster={cluster} />}
        </>
      }
      actions={cluster && action}
    >
      <Loaded remote={remote}>
        {(data) =>
          data && (
            <>
              <Notices cluster={data.cluster} target={target} isHeld={data.operations.some(awaitsRestarts)} />
              <Card
                title="Secrets"
                aside={
                  data.cluster.nextRunAt && (
                    <span className="muted">Next run: {nextRunText(data.cluster.nextRunAt)}</span>
                  )
                }
              >
                <div className="padded">
                  <Timeline materials={data.cluster.materials} isDetailed />
                </div>
              </Card>
              <Card title="Operations">
                <Operations operations={data.operations} mayRotate={mayRotate} />
              </Card>
              <Card title="Nodes">
                <Nodes nodes={data.nodes} cluster={data.cluster} />
              </Card>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Notices({ cluster, target, isHeld }: AssessmentProps): ReactNode {
  return (
    <>
      <Assessment cluster={cluster} target={target} isHeld={isHeld} />
      <Expiry cluster={cluster} />
      {cluster.backupStale && (
        <Notice tone="warning" title="The backup of the secrets bundle is out of date">
          <p>Export the current keys.</p>
          <Command line={cluster.exportCommand} />
        </Notice>
      )}
      {cluster.policyProblems.map((problem) => (
        <Notice
          key={problem.name}
          tone={policyLook(problem).tone}
          title={`The policy ${problem.name} ${policyLook(problem).predicate}`}
        >
          <Instructions text={problem.message} />
          <Link href="/policies">View the policies</Link>
        </Notice>
      ))}
      {cluster.pendingApprovals.map((approval) => (
        <Approval key={approval.name} target={target} approval={approval} />
      ))}
    </>
  );
}

/** The next step for the CAs that expire soon. The assessment has the step for one that has expired. */
function Expiry({ cluster: { materials, activeOperation } }: { cluster: Cluster }): ReactNode {
  const expiring = materials.filter((material) => expiryTone(material, Date.now()) === 'warning');
  if (expiring.length === 0 || activeOperation !== undefined) return null;
  const them = expiring.length === 1 ? 'it' : 'them';
  return (
    <Notice tone="warning" title={`${expiring.length === 1 ? 'A CA expires' : 'CAs expire'} soon`}>
      <Lines lines={expiring.map(({ target, expiresAt }) => `${targetTitle(target)}: ${dateTime(expiresAt)}`)} />
      <p>Choose Rotate and select {them} before then. Replacing an expired CA is an outage.</p>
    </Notice>
  );
}

function Operations({
  operations,
  mayRotate,
}: {
  operations: readonly Operation[];
  mayRotate: boolean | undefined;
}): ReactNode {
  if (operations.length === 0)
    return (
      <Empty title="No operations yet">
        {mayRotate
          ? 'Choose Rotate to see a plan. Nothing changes until you start it.'
          : 'Rotations of this cluster appear here.'}
      </Empty>
    );
  return (
    <Paged items={operations} size={10} label="operations">
      {(page) => (
        <table>
          <thead>
            <tr>
              <th>Name</th>
              <th className="wide">Targets</th>
              <th className="wide">Started</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {page.map((operation) => (
              <tr key={operation.name}>
                <th scope="row">
                  <Link href={operationPath(operation)}>{operation.name}</Link>
                </th>
                <td className="wide">{targetList(operation)}</td>
                <td className="wide">{dateTime(operation.createdAt)}</td>
                <td>
                  <div className="row">
                    <StateBadge state={operation.state} aborting={operation.aborting} />
                    <WorkloadsBadge operation={operation} />
                    {operation.compromised && (
                      <Badge tone={operation.state === 'Refused' ? 'danger' : 'neutral'} icon="warning">
                        Leak response
                      </Badge>
                    )}
                  </div>
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Paged>
  );
}
