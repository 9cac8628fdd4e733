import type { ReactNode } from 'react';
import { Link } from 'react-aria-components';
import type { PairSide, Policy, PolicyCluster } from '../../../proto/generated/ichor/v1/policy_pb.ts';
import { Instructions } from '../components/command.tsx';
import { Badge, type Look, Notice, Prose } from '../components/feedback.tsx';
import { Paged } from '../components/paged.tsx';
import { dateTime, words } from '../format.ts';
import { clusterPath, operationPath } from '../routes.ts';
import { targetTitle } from '../targets.ts';
import { Approval } from './approval.tsx';
import { isDue, nextRunText } from './next-run.ts';

/** The badge style for each policy state, most urgent first. */
const STATES: Readonly<Record<string, Look>> = {
  Blocked: { tone: 'danger' },
  Overdue: { tone: 'warning' },
  Rotating: { tone: 'info', icon: 'spinner' },
  Waiting: { tone: 'neutral' },
  UpToDate: { tone: 'success' },
};

const STANDBY: Readonly<Record<string, string>> = {
  Prepared: 'The Standby is prepared',
  NotPrepared: 'The Standby is not prepared',
  Mismatch: 'The Standby derives a different key',
  Unknown: 'No Standby has reported',
};

export function PolicyCard({ policy }: { policy: Policy }): ReactNode {
  const { namespace, name, schedules, windows, problem, activationPolicy, clusters } = policy;
  const rank = (cluster: PolicyCluster): number => Object.keys(STATES).indexOf(stateOf(cluster));
  return (
    <article className="card">
      <div className="card-head">
        <div className="row">
          <h2>{name}</h2>
          <span className="muted">{namespace}</span>
        </div>
        <PolicyBadges policy={policy} />
      </div>
      <div className="padded stack">
        {problem !== '' && (
          <Notice tone="danger" title={words(policy.problemReason)}>
            <Instructions text={problem} />
            <p className="muted">
              <Prose text={policy.advice} />
            </p>
          </Notice>
        )}
        {clusters.map(
          ({ name: cluster, pendingApproval }) =>
            pendingApproval && <Approval key={cluster} target={{ namespace, cluster }} approval={pendingApproval} />,
        )}
        <dl className="facts">
          {schedules.map(({ targets, due }) => (
            <Fact key={targets.join()} name={targets.map(targetTitle).join(', ')} value={due} />
          ))}
          <Fact name="Windows" value={windows.join('; ') || 'any time'} />
          {activationPolicy !== '' && (
            <Fact name="Approval" value={activationPolicy === 'manual' ? 'manual' : 'timed'} />
          )}
        </dl>
      </div>
      {clusters.length > 0 && (
        <Paged
          items={clusters.toSorted((a, b) => rank(a) - rank(b))}
          size={10}
          label={`clusters of ${namespace}/${name}`}
        >
          {(page) => (
            <table className="policy-clusters">
              <thead>
                <tr>
                  <th>Cluster</th>
                  <th>State</th>
                  <th className="wide">Last rotation</th>
                  <th className="wide">Next rotation</th>
                </tr>
              </thead>
              <tbody>
                {page.map((cluster) => (
                  <ClusterRow key={cluster.name} namespace={namespace} cluster={cluster} problem={problem} />
                ))}
              </tbody>
            </table>
          )}
        </Paged>
      )}
    </article>
  );
}

function stateOf({ state, overdue }: PolicyCluster): string {
  return overdue ? 'Overdue' : state;
}

export function needsAttention({ problem, clusters }: Policy): boolean {
  return problem !== '' || clusters.some(({ pendingApproval }) => pendingApproval !== undefined);
}

function PolicyBadges({ policy }: { policy: Policy }): ReactNode {
  const { activationPolicy, suspended, observed, problem, clusters } = policy;
  const isWaiting = clusters.some(({ nextRunAt }) => isDue(nextRunAt));
  return (
    <div className="row">
      {activationPolicy !== '' && (
        <Badge tone="info" icon="server">
          Pair
        </Badge>
      )}
      {suspended && (
        <Badge tone="neutral" icon="pause">
          Suspended
        </Badge>
      )}
      {!observed && <Badge tone="neutral">Not checked yet</Badge>}
      {needsAttention(policy) && <Badge tone={problem === '' ? 'warning' : 'danger'}>Needs attention</Badge>}
      {observed && !suspended && !needsAttention(policy) && (
        <Badge tone={isWaiting ? 'neutral' : 'success'}>{isWaiting ? 'Rotation due' : 'Scheduled'}</Badge>
      )}
    </div>
  );
}

function Fact({ name, value }: { name: string; value: string }): ReactNode {
  return (
    <div>
      <dt className="muted">{name}</dt>
      <dd className="sentence">{value}</dd>
    </div>
  );
}

function ClusterRow({
  namespace,
  cluster,
  problem,
}: {
  namespace: string;
  cluster: PolicyCluster;
  problem: string;
}): ReactNode {
  const { name, state, reason, message, operation, pair, pendingApproval } = cluster;
  const target = { namespace, cluster: name };
  const [last, next] = [dateTime(cluster.lastRunAt) || '–', nextRunText(cluster.nextRunAt) || '–'];
  // The notices above already explain an invalid policy and a pending approval.
  const isExplained = state === 'UpToDate' || reason === 'InvalidPolicy' || pendingApproval !== undefined;
  const repeatsNotice = reason === 'RebootErasesData' && problem.includes(message);
  return (
    <tr>
      <th scope="row">
        <Link href={clusterPath(target)}>{name}</Link>
        {pair && <p className="muted">{pair.role === 'Unknown' ? 'Role unknown' : pair.role}</p>}
      </th>
      <td>
        <div className="row">
          <Badge {...(STATES[stateOf(cluster)] ?? { tone: 'neutral' })}>{words(stateOf(cluster))}</Badge>
          {operation !== '' && <Link href={operationPath({ ...target, name: operation })}>View rotation</Link>}
        </div>
        {!isExplained && !repeatsNotice && (
          <div className="muted">
            <Instructions text={message} />
          </div>
        )}
        {pair && <Revision pair={pair} />}
        <p className="muted instead-of-wide">Last rotation: {last}</p>
        <p className="muted instead-of-wide">Next rotation: {next}</p>
      </td>
      <td className="wide">{last}</td>
      <td className="wide sentence">{next}</td>
    </tr>
  );
}

function standbyText({ role, phase, revision, standby, standbyRevision }: PairSide): string {
  if (standby !== '') return ` · ${STANDBY[standby] ?? standby}`;
  if (role !== 'Active' || (phase !== '' && phase !== 'Active')) return '';
  if (standbyRevision === undefined) return ` · ${STANDBY.Unknown}`;
  return standbyRevision === revision
    ? ' · The Standby is in step'
    : ` · The Standby is at revision ${standbyRevision}`;
}

function Revision({ pair }: { pair: PairSide }): ReactNode {
  const { revision, phase, checkValue } = pair;
  if (phase === '') return <p className="muted">No revision yet{standbyText(pair)}</p>;
  return (
    <p className="muted">
      Revision {revision}: {words(phase).toLowerCase()}
      {checkValue !== '' && (
        <>
          {' · '}Key check value <code>{checkValue}</code>
        </>
      )}
      {standbyText(pair)}
    </p>
  );
}
