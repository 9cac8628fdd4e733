import { type ReactNode, useState } from 'react';
import { Input, SearchField } from 'react-aria-components';
import type { NodeProgress, Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { NoNodes } from '../clusters/nodes.tsx';
import { Breakable } from '../components/command.tsx';
import { Badge, type Look } from '../components/feedback.tsx';
import { Card } from '../components/layout.tsx';
import { Paged } from '../components/paged.tsx';
import { count, roleTitle } from '../format.ts';

const PAGE_SIZE = 20;

const CELLS: Readonly<Record<string, Look & { label: string }>> = {
  pending: { tone: 'neutral', label: 'Pending' },
  unaffected: { tone: 'neutral', icon: 'dash', label: 'Not affected' },
  applied: { tone: 'info', icon: 'check', label: 'Applied' },
  draining: { tone: 'info', icon: 'spinner', label: 'Draining' },
  rebooting: { tone: 'warning', icon: 'spinner', label: 'Rebooting' },
  done: { tone: 'success', label: 'Done' },
  reverting: { tone: 'warning', icon: 'clock', label: 'To roll back' },
  reverted: { tone: 'neutral', icon: 'rotate', label: 'Rolled back' },
  late: { tone: 'warning', label: 'Overdue' },
  unreachable: { tone: 'danger', label: 'Unreachable' },
  blocked: { tone: 'danger', label: 'Blocked' },
};

function urgencyOf({ cells }: NodeProgress): number {
  if (cells.some((cell) => ['late', 'unreachable', 'blocked'].includes(cell))) return 2;
  return Number(cells.some((cell) => !['pending', 'unaffected', 'done', 'reverted'].includes(cell)));
}

/** The grid of nodes and stages. When there are several pages, the nodes in progress or with a problem come first. */
export function NodeGrid({ operation }: { operation: Operation }): ReactNode {
  const { nodes, nodeStages, etcdRestarted } = operation;
  const [filter, setFilter] = useState('');
  if (nodes.length === 0)
    return (
      <Card title="Nodes">
        <NoNodes />
      </Card>
    );
  const isLong = nodes.length > PAGE_SIZE;
  const shown = isLong
    ? nodes.filter(({ name }) => name.includes(filter.trim())).sort((a, b) => urgencyOf(b) - urgencyOf(a))
    : nodes;
  const tally = (column: number, cell: string): number => nodes.filter(({ cells }) => cells[column] === cell).length;
  const isRollback = nodes.some(({ cells }) => cells.includes('reverting') || cells.includes('reverted'));
  const search = (
    <SearchField aria-label="Filter nodes" value={filter} onChange={setFilter}>
      <Input placeholder="Filter by name" />
    </SearchField>
  );
  return (
    <Card title="Nodes" aside={isLong ? search : <span className="muted">{count(nodes.length, 'node')}</span>}>
      <Paged key={filter} items={shown} size={PAGE_SIZE} label="nodes">
        {(page) =>
          page.length === 0 ? (
            <p className="padded muted">No nodes found.</p>
          ) : (
            <table className="grid">
              <thead>
                <tr>
                  <th>Node</th>
                  {nodeStages.map((stage, column) => (
                    <th key={stage}>
                      {stage}{' '}
                      {!isRollback && (
                        <span>
                          {tally(column, 'done')}/{nodes.length - tally(column, 'unaffected')}
                        </span>
                      )}
                    </th>
                  ))}
                </tr>
              </thead>
              <tbody>
                {page.map(({ name, role, cells }) => (
                  <tr key={name}>
                    <th scope="row">
                      <Breakable text={name} /> <span className="muted">{roleTitle(role)}</span>
                    </th>
                    {nodeStages.map((stage, column) => (
                      <Cell key={stage} cell={cells[column] ?? 'pending'} />
                    ))}
                  </tr>
                ))}
              </tbody>
            </table>
          )
        }
      </Paged>
      {etcdRestarted.length > 0 && (
        <p className="card-foot">
          <span className="muted">etcd members restarted in this stage:</span> {etcdRestarted.join(', ')}
        </p>
      )}
    </Card>
  );
}

function Cell({ cell }: { cell: string }): ReactNode {
  const { label, ...look } = CELLS[cell] ?? { tone: 'neutral', label: cell };
  return (
    <td>
      <Badge {...look}>
        <span className="label">{label}</span>
      </Badge>
    </td>
  );
}
