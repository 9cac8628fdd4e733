import { basename } from 'node:path';
import type { Remedy, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { unverifiedText } from '../../rotation/outcomes/unverified.ts';
import { isBlocked } from '../../rotation/queue.ts';
import { commandsOf } from '../../store/command-line.ts';
import { abortability } from '../abortability.ts';
import { createClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { isBundleBackupStale } from '../export/directory.ts';
import { findOperation, operationUnderWay } from '../operations.ts';
import { COPIES_ELSEWHERE, staleCopiesOf } from '../stale/stale-copies.ts';
import { withKeptExposure } from '../status/kept-exposure.ts';
import { readMaterials } from '../status/materials.ts';
import type { Stop } from '../status/progress.ts';
import type { AssessmentPorts } from '../status/read-assessment.ts';
import { clusterStatus } from '../status/status.ts';
import { LogPace } from '../workloads/log-pace.ts';
import { createDirectoryRunner, type DirectoryOptions } from './directory-runner.ts';
import {
  activeOperationOf,
  type ClusterOverview,
  type Fleet,
  type FleetCluster,
  type NodeOverview,
  type Selection,
  withUnverified,
} from './fleet.ts';

/** The part of a cluster's overview that must be read from the nodes. */
interface Survey extends Pick<ClusterOverview, 'checkedAt' | 'drift' | 'findings' | 'next' | 'problem'> {
  readonly nodes: readonly NodeOverview[];
  readonly pastReturn?: Stop['pastReturn'];
  /** The `operationsKey` from when the reading began. */
  readonly operations?: string;
}

const UNREAD = { drift: [], findings: [], next: undefined };

const OVERVIEW_MAX_AGE_MS = 10_000;
const BELIEVED_MS = 120_000;
const NODE_LIST_MAX_AGE_MS = 15_000;

/** A fleet of one cluster, named after its directory. Disposing of it stops a running operation between two steps. */
export function createDirectoryFleet(
  options: DirectoryOptions,
  selection: Selection = () => ['--dir', options.ports.store.directory],
): Fleet & AsyncDisposable {
  const { store, clock } = options.ports;
  const name = basename(store.directory);
  const commands = (remedy: Remedy): string[] => commandsOf(remedy, selection(remedy.args?.join(' ') ?? ''));
  const closing = new AbortController();
  const { idle, ...runner } = createDirectoryRunner({
    ...options,
    signal: AbortSignal.any([options.signal, closing.signal]),
  });
  let survey: Survey = { ...UNREAD, checkedAt: undefined, problem: '', nodes: [] };
  const logPace = new LogPace();
  let surveyedAt = Number.NEGATIVE_INFINITY;
  let surveying: Promise<void> | undefined;

  /**
   * Returns the cached state of the nodes and refreshes it in the background, so that an unreachable node does not
   * delay a page.
   */
  function latestSurvey(maxAgeMs: number): Survey {
    if (clock.monotonic() - surveyedAt > maxAgeMs) {
      surveying ??= store
        .listOperations()
        .then(operationsKey, () => '')
        .then(async (operations) => {
          survey = { ...(await takeSurvey({ ...options.ports, logPace }, survey, runner.stop, commands)), operations };
          surveyedAt = clock.monotonic();
          surveying = undefined;
        });
    }
    return survey;
  }

  async function overview(): Promise<ClusterOverview> {
    const [operations, stop] = await Promise.all([store.listOperations(), runner.stop()]);
    const isOutdated = survey.checkedAt !== undefined && survey.operations !== operationsKey(operations);
    const {
      nodes: _nodes,
      pastReturn: _pastReturn,
      operations: _key,
      ...read
    } = latestSurvey(isOutdated ? 0 : OVERVIEW_MAX_AGE_MS);
    // Advice from before an operation was started, aborted or removed no longer applies.
    const found = isOutdated
      ? { ...read, next: undefined, findings: read.findings.filter(({ operation }) => operation === undefined) }
      : read;
    // The nodes are read only while the UI is open, so the cached state may be too old to show as current.
    const isOld = clock.monotonic() - surveyedAt > BELIEVED_MS;
    const activeOperation = activeOperationOf(operations, stop);
    // The reading may be older than the start of a process, and a hand-off needs no process.
    const lacksProcess =
      stop !== undefined && (activeOperation?.state !== 'ActionRequired' || found.next !== undefined);
    return {
      namespace: '',
      name,
      ...found,
      findings: found.findings.filter(
        ({ kind, operation }) => lacksProcess || kind !== 'Unfinished' || operation === undefined,
      ),
      ...(isOld && { checkedAt: undefined }),
      materials: await readMaterials(store),
      activeOperation,
      backupStale: await isBundleBackupStale({ store, directory: store.directory }),
      // A cluster directory has nothing to approve, because only the controller runs RotationPolicies.
      pendingApprovals: [],
      policyProblems: [],
    };
  }

  const cluster: FleetCluster = {
    ...runner,
    namespace: '',
    cluster: name,
    store,
    files: options.files,
    selection,
    commandsFor: (_, remedy) => commands(remedy),
    overview,
    async stop() {
      const stop = await runner.stop();
      return stop && { ...stop, pastReturn: latestSurvey(NODE_LIST_MAX_AGE_MS).pastReturn };
    },
    staleCopies: async () => [...(await staleCopiesOf(store)), COPIES_ELSEWHERE],
    nodes: async () => latestSurvey(NODE_LIST_MAX_AGE_MS).nodes,
    operations: () => store.listOperations(),
    stored: async (operation) => operation,
    async peek(wanted) {
      const operation = await findOperation(store, wanted);
      // Only an assessment updates the outcomes of workloads, or finds a node down at a hand-off that nothing runs.
      if (operation.status.phase === 'Completed' || operation.status.stage === 'AwaitingCredentials')
        latestSurvey(OVERVIEW_MAX_AGE_MS);
      return operation;
    },
    approve: () =>
      Promise.reject(
        new OperationError('refused', 'key revisions belong to a RotationPolicy, which needs the controller'),
      ),
  };
  latestSurvey(0);
  return {
    kind: 'directory',
    directory: store.directory,
    list: async (namespace) => (namespace === '' ? [await overview()] : []),
    policies: async () => [],
    async open(ref) {
      if (ref.namespace === '' && ref.cluster === name) return cluster;
      throw new OperationError(
        'not-found',
        `cluster ${ref.cluster} not found`,
        `This server has one cluster, ${name}, and no namespaces.`,
      );
    },
    async [Symbol.asyncDispose]() {
      closing.abort();
      await Promise.all([idle(), surveying]);
    },
  };
}

/** A text that changes when an operation is created, aborted or removed. */
function operationsKey(operations: readonly TalosOperation[]): string {
  return operations.map(({ metadata }) => `${metadata.uid} ${metadata.deletionTimestamp}`).join();
}

/** Reads the state of the cluster for the UI. While Kubernetes is down, the nodes in `previous` stay listed. */
async function takeSurvey(
  ports: DirectoryOptions['ports'] & AssessmentPorts,
  previous: Survey,
  stop: FleetCluster['stop'],
  commands: (remedy: Remedy) => string[],
): Promise<Survey> {
  const checkedAt = new Date(ports.clock.now()).toISOString();
  const lastKnown = previous.nodes.map((node) => ({ ...node, problem: 'Unknown', unreachable: false }));
  try {
    using view = createClusterView(ports);
    const status = await clusterStatus({ ...ports, view });
    const { machines, drift, incomplete, operation, workloads, next: step } = status;
    const unchecked = incomplete === null ? machines.filter(({ problem }) => problem !== null) : 'all';
    const found = withUnverified(status.findings, unverifiedText({ items: workloads?.items ?? [] }));
    const findings = withKeptExposure(previous.findings, found, unchecked);
    const nodes = machines.map(({ name, role, address, version, problem, node, unhealthy, unreachable, timedOut }) => ({
      name,
      role,
      address,
      talosVersion: version ?? '',
      problem: problem ?? unhealthy ?? (node === 'Ready' ? '' : node),
      unreachable: unreachable === true,
      timedOut,
      readAt: Date.parse(checkedAt),
    }));
    // Count unready nodes only outside an operation, which restarts nodes and itself reports those that stay down.
    const unready = operation === null ? nodes.filter(({ problem }) => problem !== '').length : 0;
    const problem = incomplete ?? (unready > 0 ? `Nodes not ready: ${unready} of ${nodes.length}.` : '');
    const shown = (each: Remedy) => ({
      description: each.description,
      commands: commands(each),
    });
    const underWay = await operationUnderWay(ports.store);
    // The pages have their own buttons to resume an operation and to complete its hand-off.
    const isAboutIt = underWay !== undefined && step?.operation === underWay.metadata.name && !isBlocked(underWay);
    const onlyContinues = isAboutIt && step.action === 'run';
    const next =
      step === undefined || onlyContinues
        ? undefined
        : {
            ...shown(step),
            choices: step.choices?.map((each) => ({ label: each.label, ...shown(each) })),
          };
    const stopped = (await stop()) && underWay;
    const pastReturn = stopped && !(await abortability(stopped, view)).abandonable ? stopped.metadata.name : undefined;
    return { checkedAt, drift, findings, next, problem, pastReturn, nodes: nodes.length > 0 ? nodes : lastKnown };
  } catch (error) {
    const findings = withKeptExposure(previous.findings, [], 'all');
    return { ...UNREAD, findings, checkedAt, problem: messageOf(error), nodes: lastKnown };
  }
}
