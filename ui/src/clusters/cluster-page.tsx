import { type ReactNode, useCallback } from 'react';
import { Link } from 'react-aria-components';
import type { Cluster, Node } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import type { Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { api, type ClusterRef } from '../api/client.ts';
import { useStream } from '../api/hooks.ts';
import { ConfirmButton } from '../components/controls.tsx';
import { Badge, Lines, Notice, StateBadge } from '../components/feedback.tsx';
import { Card, Empty, Page } from '../components/layout.tsx';
import { Loaded } from '../components/loaded.tsx';
import { Paged } from '../components/paged.tsx';
import { dateTime, roleTitle } from '../format.ts';
import { operationPath } from '../routes.ts';
import { StartButton } from '../start/start-dialog.tsx';
import { targetList } from '../targets.ts';
import { ClusterBadges } from './cluster-badges.tsx';
import { Timeline } from './timeline.tsx';

export function ClusterPage({ target }: { target: ClusterRef }): ReactNode {
  const watch = useCallback(
    async function* (signal: AbortSignal) {
      for await (const { cluster, nodes, operations } of api.watchCluster(target, { signal }))
        yield cluster && { cluster, nodes, operations };
    },
    [target],
  );
  const remote = useStream(watch);
  const cluster = remote.data?.cluster;
  const active = cluster?.activeOperation;
  const action =
    active === undefined ? (
      <StartButton target={target} />
    ) : (
      <Link className="button primary" href={operationPath({ ...target, name: active.name })}>
        View rotation
      </Link>
    );
  return (
    <Page
      title={target.cluster}
      parents={[{ title: 'Clusters', href: '/' }]}
      badges={cluster && <ClusterBadges cluster={cluster} />}
      subtitle={target.namespace && `Namespace ${target.namespace}`}
      actions={cluster && action}
    >
      <Loaded remote={remote}>
        {(data) =>
          data && (
            <>
              <Notices cluster={data.cluster} target={target} />
              <Card
                title="CAs and keys"
                aside={
                  data.cluster.nextRunAt && <span className="muted">Next run: {dateTime(data.cluster.nextRunAt)}</span>
                }
              >
                <div className="padded">
                  <Timeline materials={data.cluster.materials} isDetailed />
                </div>
              </Card>
              <Card title="Operations">
                <Operations operations={data.operations} />
              </Card>
              <Card title="Nodes">
                <Nodes nodes={data.nodes} />
              </Card>
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Notices({ cluster, target }: { cluster: Cluster; target: ClusterRef }): ReactNode {
  return (
    <>
      {cluster.problem !== '' && (
        <Notice tone="danger" title="The cluster is not ready">
          <p>{cluster.problem}</p>
        </Notice>
      )}
      {cluster.drift.length > 0 && (
        <Notice tone="warning" title="Nodes differ from the secrets bundle">
          <Lines lines={cluster.drift} />
        </Notice>
      )}
      {cluster.backupStale && (
        <Notice tone="warning" title="The backup of the secrets bundle is out of date">
          <p>
            Export the current keys with <code>ichor cluster bundle-export</code>.
          </p>
        </Notice>
      )}
      {cluster.pendingApprovals.map(({ name, revision, message, approvesAt }) => (
        <Notice key={name} tone="warning" icon="clock" title={`Key revision ${revision} is waiting for approval`}>
          <p>{message}</p>
          {approvesAt !== undefined && <p>Automatic approval: {dateTime(approvesAt)}</p>}
          <ConfirmButton
            label="Approve"
            variant="primary"
            question={`Approve key revision ${revision}?`}
            work={() => api.approveKeyRevision({ ...target, name, revision })}
          >
            The cluster will start to encrypt with this key. The Standby must be prepared, or it cannot read the new
            data.
          </ConfirmButton>
        </Notice>
      ))}
    </>
  );
}

function Operations({ operations }: { operations: readonly Operation[] }): ReactNode {
  if (operations.length === 0)
    return <Empty title="No operations yet">Choose Rotate to see a plan. Nothing changes until you start it.</Empty>;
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
                  <StateBadge state={operation.state} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Paged>
  );
}

function Nodes({ nodes }: { nodes: readonly Node[] }): ReactNode {
  if (nodes.length === 0) return <Empty title="No nodes found">Nodes appear once a control plane responds.</Empty>;
  return (
    <Paged
      items={nodes.toSorted((a, b) => Number(b.problem !== '') - Number(a.problem !== ''))}
      size={25}
      label="nodes"
    >
      {(page) => (
        <table>
          <thead>
            <tr>
              <th>Name</th>
              <th>Role</th>
              <th className="wide">Address</th>
              <th className="wide">Talos</th>
              <th>Status</th>
            </tr>
          </thead>
          <tbody>
            {page.map((node) => (
              <tr key={node.name}>
                <th scope="row">{node.name}</th>
                <td>{roleTitle(node.role)}</td>
                <td className="wide">
                  <code>{node.address}</code>
                </td>
                <td className="wide">{node.talosVersion}</td>
                <td>
                  {node.problem === '' ? (
                    <Badge tone="success">Ready</Badge>
                  ) : (
                    <p className="tinted warning">{node.problem}</p>
                  )}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Paged>
  );
}
