import type { ReactNode } from 'react';
import type { Cluster, Node } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { Breakable } from '../components/command.tsx';
import { Badge, type Look, Notice } from '../components/feedback.tsx';
import { Paged } from '../components/paged.tsx';
import { count, roleTitle } from '../format.ts';

/** Node problems that are shown as a state alone, without an explanation. */
const STATES: Readonly<Record<string, Look>> = {
  Unknown: { tone: 'neutral', icon: 'dash' },
  'Not checked yet': { tone: 'neutral' },
  Draining: { tone: 'info', icon: 'spinner' },
  Rebooting: { tone: 'warning', icon: 'spinner' },
  Overdue: { tone: 'warning' },
  Drift: { tone: 'warning' },
  'Reboot required': { tone: 'warning' },
  Unreachable: { tone: 'danger' },
};

/** The table of nodes. A cluster-wide error, or one that several nodes share, is shown once above the table. */
export function Nodes({ nodes, cluster }: { nodes: readonly Node[]; cluster: Cluster }): ReactNode {
  if (nodes.length === 0) return <NoNodes />;
  const errors = [cluster.problem, ...cluster.findings.map(({ detail }) => detail)].filter((text) => text !== '');
  const isAbove = (problem: string): boolean =>
    problem !== '' && !(problem in STATES) && errors.some((text) => text.includes(problem) || problem.includes(text));
  const rows = nodes
    .map((node) => {
      const isExplained = node.problem === 'Unknown' || isAbove(node.problem);
      return isExplained ? { ...node, problem: node.unreachable ? 'Unreachable' : 'Unknown' } : node;
    })
    .sort((a, b) => Number(b.problem !== '') - Number(a.problem !== ''));
  const affected = new Map<string, number>();
  for (const { problem } of rows) {
    if (problem !== '' && !(problem in STATES)) affected.set(problem, (affected.get(problem) ?? 0) + 1);
  }
  return (
    <>
      {[...affected].map(
        ([problem, total]) =>
          total > 1 && (
            <div key={problem} className="padded">
              <Notice tone="warning" title={`${count(total, 'node')} have the same problem`}>
                <p>{problem}</p>
              </Notice>
            </div>
          ),
      )}
      <Paged items={rows} size={25} label="nodes">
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
              {page.map(({ name, role, address, talosVersion, problem, unreachable }) => (
                <tr key={name}>
                  <th scope="row">
                    <Breakable text={name} />
                  </th>
                  <td>{roleTitle(role)}</td>
                  <td className="wide">
                    <code>{address}</code>
                  </td>
                  <td className="wide">{talosVersion}</td>
                  <td>
                    <Health problem={unreachable && !(problem in STATES) ? 'Unreachable' : problem} />
                    {affected.get(problem) === 1 && <p className="muted">{problem}</p>}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Paged>
    </>
  );
}

export function NoNodes(): ReactNode {
  return <p className="padded muted">Nodes appear once the Kubernetes API responds.</p>;
}

function Health({ problem }: { problem: string }): ReactNode {
  if (problem === '') return <Badge tone="success">Ready</Badge>;
  const look = STATES[problem];
  return look ? <Badge {...look}>{problem}</Badge> : <Badge tone="warning">Not ready</Badge>;
}
