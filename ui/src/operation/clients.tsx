import type { ReactNode } from 'react';
import type { Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Breakable } from '../components/command.tsx';
import { Badge, Lines, type Look } from '../components/feedback.tsx';
import { Card } from '../components/layout.tsx';
import { Paged } from '../components/paged.tsx';
import { count, dateTime } from '../format.ts';

const UNKNOWN = { tone: 'neutral', label: 'Unknown' } as const;

const STATES: Readonly<Record<string, Look & { label: string }>> = {
  old: { tone: 'warning', label: 'Old credential' },
  'needs-ca': { tone: 'info', label: 'Needs the new CA' },
  switched: { tone: 'success', label: 'Switched' },
};

/** Who still uses an old credential, who has switched, and what the logs cannot show. */
export function Clients({ operation: { clients, clientCount, clientLimits } }: { operation: Operation }): ReactNode {
  if (clientLimits.length === 0) return null;
  const shown = clients.length < clientCount ? `${clients.length} of ` : '';
  return (
    <Card
      title="Clients"
      aside={clientCount > 0 && <span className="muted">{shown + count(clientCount, 'client')}</span>}
    >
      {clients.length === 0 ? (
        <p className="padded">No affected client was seen so far, within these limits:</p>
      ) : (
        <Paged items={clients} size={10} label="clients">
          {(page) => (
            <table>
              <thead>
                <tr>
                  <th>Client</th>
                  <th className="wide">Last seen</th>
                  <th>State</th>
                </tr>
              </thead>
              <tbody>
                {page.map(({ name, api, credential, state, lastSeen, waived }) => {
                  const { label, ...look } = STATES[state] ?? UNKNOWN;
                  return (
                    <tr key={`${api} ${name}`}>
                      <th scope="row" title={`${api} API, ${credential}`}>
                        <code>
                          <Breakable text={name} />
                        </code>
                      </th>
                      <td className="wide muted">{dateTime(lastSeen)}</td>
                      <td>
                        <Badge {...look}>{waived ? `${label}, waived` : label}</Badge>
                      </td>
                    </tr>
                  );
                })}
              </tbody>
            </table>
          )}
        </Paged>
      )}
      <div className="padded muted">
        <Lines lines={clientLimits} />
      </div>
    </Card>
  );
}
