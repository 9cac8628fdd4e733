import { type ReactNode, useCallback, useState } from 'react';
import { Input, Link, SearchField } from 'react-aria-components';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { api } from '../api/client.ts';
import { usePoll, useStream } from '../api/hooks.ts';
import { Breakable } from '../components/command.tsx';
import { Empty, Figures, Page } from '../components/layout.tsx';
import { LoadedList, useNamespace } from '../components/namespace-field.tsx';
import { Paged } from '../components/paged.tsx';
import { localized, words } from '../format.ts';
import { nextRunText } from '../policies/next-run.ts';
import { clusterPath, operationPath } from '../routes.ts';
import { ClusterBadges, LastCheck } from './cluster-badges.tsx';
import { clusterLists } from './cluster-lists.ts';
import { EXPIRY_WARNING_DAYS, expiryTone, needsAttention, policyLook } from './findings.ts';
import { Timeline } from './timeline.tsx';

export function ClustersPage({ hasNamespaces }: { hasNamespaces: boolean }): ReactNode {
  const [namespace, field] = useNamespace(hasNamespaces);
  const [filter, setFilter] = useState('');
  const remote = useStream(
    useCallback((signal: AbortSignal) => clusterLists(api.watchClusters({ namespace }, { signal })), [namespace]),
  );
  const filters = (
    <>
      {field}
      <SearchField aria-label="Filter clusters" value={filter} onChange={setFilter}>
        <Input placeholder="Filter by name" />
      </SearchField>
    </>
  );
  return (
    <Page
      title="Clusters"
      subtitle="The age and expiry of every secret"
      actions={hasNamespaces && filters}
      error={remote.error}
    >
      <LoadedList remote={remote} namespace={namespace} label="clusters">
        {(clusters) => (
          <Fleet
            namespace={namespace}
            clusters={clusters}
            filter={filter.trim().toLowerCase()}
            isOffline={remote.error !== undefined}
          />
        )}
      </LoadedList>
    </Page>
  );
}

function Fleet({
  namespace,
  clusters,
  filter,
  isOffline,
}: {
  namespace: string;
  clusters: readonly Cluster[];
  filter: string;
  isOffline: boolean;
}): ReactNode {
  if (clusters.length === 0)
    return (
      <Empty title={`No clusters${namespace && ` in namespace ${namespace}`}`}>
        {namespace ? 'Check the namespace above, or add a cluster' : 'Add one'} with{' '}
        <code>ichor cluster register --dir DIRECTORY -n {namespace || 'NAMESPACE'}</code>.
      </Empty>
    );
  const now = Date.now();
  const urgent = new Set(clusters.filter((cluster) => needsAttention(cluster, now)));
  const rank = (cluster: Cluster): number =>
    2 * Number(cluster.activeOperation !== undefined) + Number(urgent.has(cluster));
  const matching = clusters
    .filter((each) => `${each.namespace}/${each.name}`.includes(filter))
    .sort((a, b) => rank(b) - rank(a));
  const total = (test: (cluster: Cluster) => unknown): string => clusters.filter(test).length.toLocaleString('en');
  return (
    <>
      <Figures
        figures={{
          Clusters: total(() => true),
          Rotating: total((cluster) => cluster.activeOperation),
          'Need attention': total((cluster) => urgent.has(cluster)),
          [`Expire within ${EXPIRY_WARNING_DAYS} days`]: total(({ materials }) =>
            materials.some((each) => expiryTone(each, now)),
          ),
        }}
      />
      {matching.length === 0 && <Empty title="No matching clusters">Change or clear the filter.</Empty>}
      <Paged key={filter} items={matching} size={10} label="clusters">
        {(page) => <ClusterCards clusters={page} isOffline={isOffline} />}
      </Paged>
    </>
  );
}

/** The controller keeps a cluster's reading recent for 30 seconds after each request for that cluster. */
const ASK_AGAIN_MS = 10_000;

/** One page of the list. It asks for each of its clusters, because watching the list makes the controller read none. */
function ClusterCards({ clusters, isOffline }: { clusters: readonly Cluster[]; isOffline: boolean }): ReactNode {
  const keys = clusters.map(({ namespace, name }) => `${namespace}/${name}`);
  const shown = keys.toSorted().join('\n');
  const ask = useCallback(
    async (signal: AbortSignal) => {
      // The list reports a lost server, and each card says how old its reading is.
      for (const [namespace = '', cluster = ''] of shown.split('\n').map((key) => key.split('/')))
        if (namespace !== '') await api.getCluster({ namespace, cluster }, { signal }).catch(() => undefined);
    },
    [shown],
  );
  usePoll(ask, ASK_AGAIN_MS);
  return clusters.map((cluster, index) => (
    <ClusterCard key={keys[index]} cluster={cluster} peers={clusters} isOffline={isOffline} />
  ));
}

function ClusterCard({
  cluster,
  peers,
  isOffline,
}: {
  cluster: Cluster;
  peers: readonly Cluster[];
  isOffline: boolean;
}): ReactNode {
  const { namespace, name, activeOperation, nextRunAt } = cluster;
  const target = { namespace, cluster: name };
  const [failing, ...alsoFailing] = cluster.findings.filter(({ kind }) => kind === 'WorkloadFailing');
  const blocked = cluster.findings.find(
    ({ kind, operation }) => kind === 'Blocked' && operation === activeOperation?.name,
  );
  return (
    <article className="card cluster">
      <div className="stack">
        <div>
          <h2>
            <Link href={clusterPath(target)}>{name}</Link>
          </h2>
          <p className="muted">{namespace || 'Cluster directory'}</p>
        </div>
        <ClusterBadges cluster={cluster} isOffline={isOffline} />
        {failing && (
          <p>
            <Breakable text={localized(failing.message)} />
            {alsoFailing.length > 0 && ` (and ${alsoFailing.length} more)`}
          </p>
        )}
        {blocked && activeOperation?.state === 'Blocked' && (
          <p className="sentence">
            <Breakable text={localized(blocked.message)} />
          </p>
        )}
        {cluster.policyProblems.map((problem) => (
          <p key={problem.name}>
            <Breakable text={`The policy ${problem.name} ${policyLook(problem).predicate}: `} />
            {problem.reason === 'RebootErasesData' ? (
              <>
                a reboot would erase pods or their data. <Link href={clusterPath(target)}>See what to do</Link>
              </>
            ) : (
              <Breakable text={localized(problem.message)} />
            )}
          </p>
        ))}
        {activeOperation !== undefined && (
          <Link href={operationPath({ ...target, name: activeOperation.name })}>
            View rotation{activeOperation.state !== 'Blocked' && `: ${words(activeOperation.stage)}`}
          </Link>
        )}
        <div className="muted">
          <p>
            <LastCheck cluster={cluster} />
          </p>
          <p>{nextRunAt === undefined ? 'No scheduled run' : `Next run: ${nextRunText(nextRunAt)}`}</p>
        </div>
      </div>
      <Timeline materials={cluster.materials} scale={peers.flatMap(({ materials }) => materials)} />
    </article>
  );
}
