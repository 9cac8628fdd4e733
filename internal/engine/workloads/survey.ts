import { once } from 'node:events';
import { restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import {
  isKubeError,
  type KubeClient,
  listDeletedClaims,
  listWorkloads,
  type PodGroup,
  type PodObject,
  readRoleHolders,
} from '../../../pkg/kube/index.ts';
import type { Coverage } from '../../rotation/clients/model.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import { keepsData, verdictOf, type WorkloadFacts } from '../../rotation/workloads/verdict.ts';
import { createActivityReader } from '../clients/reader.ts';
import type { MachineRef, Session } from '../session.ts';
import { Callers } from './callers.ts';
import { declaredBy } from './declared.ts';
import { type Evidence, factsOf, type Question } from './facts.ts';
import { ownerText, parseOwner } from './owner.ts';
import { LISTING_FRESH_MS, PodFiles } from './pod-files.ts';

/** How long the lists are used. A workload is read again just before its restart, so an old list restarts nothing. */
const FRESH_MS = 60_000;

/** How far before the operation the audit logs are read, and for how long. The newest file is read first. */
const LOOKBACK_MS = 3_600_000;
const LOG_DEADLINE_MS = 120_000;

type Surveyed = Pick<Session, 'talos' | 'ownPod'>;

type Plane = MachineRef & { readonly role: 'controlplane' };

/** What a survey needs besides the pods. */
export interface SurveyQuery extends Question {
  /** The control planes whose audit logs are read. */
  readonly planes?: readonly MachineRef[] | undefined;
  /** The nodes on which emptyDirs are listed. Without them, a pod that may hold data is taken to. */
  readonly machines?: readonly MachineRef[] | undefined;
}

/** What a restart needs from the volumes of a workload's pods. */
export interface RestartFiles {
  /** The facts that depend on the files, as they are now. */
  listAgain(pods: PodGroup): Promise<Pick<WorkloadFacts, 'dataPods' | 'procedure'>>;
  hasCurrentCa(pod: PodObject): Promise<boolean | undefined>;
  readonly refreshedAt: ReadonlyMap<string, number>;
}

/** Gathers the facts about workloads with a few lists, however many workloads there are. */
export class Survey {
  readonly callers: Callers = new Callers();
  /** The control planes whose audit log is filtered, or could not be read in full. */
  unreadLogs: readonly string[] = [];
  /** By owner, whether a restart causes no outage. Finding out takes dry runs, so it is done once. */
  readonly freeRestarts: Map<string, boolean> = new Map();
  /** Set while another reader adds the requests to `callers`. It resolves once that one has read these logs. */
  sharedLogs: ((planes: readonly Plane[]) => Promise<readonly Coverage[] | undefined>) | undefined;
  readonly ownPod: Surveyed['ownPod'];
  readonly files: PodFiles;
  readonly #session: Surveyed | undefined;
  #logs: Promise<void> | undefined;
  #last: { readonly evidence: Evidence; readonly parts: readonly string[]; usedSince?: number } | undefined;

  constructor(session?: Surveyed) {
    this.#session = session;
    this.ownPod = session?.ownPod;
    this.files = new PodFiles(session);
  }

  /** Makes the next reading fetch its lists again. */
  expire(): void {
    this.#last = undefined;
  }

  /** Reads what these groups of pods need, and returns the facts about each. */
  async read(
    client: KubeClient,
    query: SurveyQuery,
    groups: readonly PodGroup[],
  ): Promise<(pods: PodGroup) => WorkloadFacts> {
    const { operation, change } = query;
    // Under another policy, the use of the API only shortens the owner's list. A leak response does not wait for that.
    const isAsked = restartPolicyOf(operation.spec) === 'Needed' || (change !== 'key' && !isUrgent(operation));
    const needsRoles = isAsked && groups.some(({ system }) => system === undefined);
    if (needsRoles) {
      this.#logs ??= this.#readLogs(query);
      await this.#logs;
    }
    const evidence = await this.#evidence(client, groups, needsRoles, query.now);
    const factsAbout = (pods: PodGroup): WorkloadFacts =>
      factsOf(pods, evidence, query, this.callers.completeSince(query.planes));
    const affected = groups
      .filter(({ traits }) => query.machines && traits.some(({ emptyDirs }) => emptyDirs))
      .filter((pods) => {
        const { verdict } = verdictOf(operation.spec, factsAbout(pods));
        return verdict === 'restart' || (verdict === 'yours' && keepsData(operation.spec));
      });
    await Promise.all(affected.map((pods) => this.#listFiles(pods, evidence, query, Infinity)));
    return factsAbout;
  }

  /** What a restart reads of the pods' files. `undefined` if the query does not allow that. */
  filesFor(client: KubeClient, query: SurveyQuery): RestartFiles | undefined {
    const { machines, now } = query;
    const evidence = this.#last?.evidence;
    if (machines === undefined || evidence === undefined) return undefined;
    return {
      listAgain: async (pods) => {
        await this.#listFiles(pods, evidence, query, LISTING_FRESH_MS);
        const { dataPods, procedure } = factsOf(pods, evidence, query, this.callers.completeSince(query.planes));
        return { dataPods, procedure };
      },
      hasCurrentCa: (pod) => this.files.hasCurrentCa(client, pod, { machines, now }),
      refreshedAt: this.files.refreshedAt,
    };
  }

  async #listFiles(
    pods: PodGroup,
    { declared }: Evidence,
    { machines, now }: SurveyQuery,
    maxAgeMs: number,
  ): Promise<void> {
    if (machines !== undefined) await this.files.list(pods, declared.get(ownerText(pods)), { machines, now }, maxAgeMs);
  }

  /** Takes a finished reading of the logs, whose requests are in `callers`, in place of the survey's own. */
  adoptLogs(coverage: readonly Coverage[], since: number): void {
    this.#logs ??= Promise.resolve();
    this.callers.noteCoverage(coverage);
    this.unreadLogs = coverage
      .filter(({ api }) => api === 'kubernetes')
      .filter(({ problem, span, hidesWorkloads }) => hidesWorkloads || (problem && (span?.from ?? Infinity) > since))
      .map(({ node }) => node);
  }

  async #evidence(
    client: KubeClient,
    groups: readonly PodGroup[],
    needsRoles: boolean,
    now: number,
  ): Promise<Evidence> {
    const kinds = new Set(groups.filter((each) => each.restartable).map((each) => parseOwner(ownerText(each)).kind));
    const needsClaims = groups.some(({ traits }) => traits.some(({ claims }) => claims.length > 0));
    const parts = [...kinds, ...(needsClaims ? ['claims'] : []), ...(needsRoles ? ['roles'] : [])];
    const last = this.#last;
    if (last !== undefined && parts.every((part) => last.parts.includes(part))) {
      // The age counts from the next use, so that lists which came slowly are not fetched again at once.
      last.usedSince ??= now;
      if (Math.abs(now - last.usedSince) < FRESH_MS) return last.evidence;
    }
    const [declared, claims, hasRole] = await Promise.all([
      listWorkloads(
        client,
        kinds,
        (name, object) => [ownerText({ ...name, owner: name.kind }), declaredBy(object)] as const,
      ),
      needsClaims ? listDeletedClaims(client) : [],
      needsRoles ? readRoleHolders(client).catch(unlessTransient) : undefined,
    ]);
    const evidence = {
      declared: new Map(declared),
      deletedClaims: new Set(claims),
      hasRole,
      callers: this.callers,
      listings: this.files.listings,
      ownPod: this.ownPod,
    };
    this.#last = { evidence, parts };
    return evidence;
  }

  /** Reads the logs once, unless the reader of a rotation's clients does. That one also adds the later requests. */
  async #readLogs({ operation, now, planes = [] }: SurveyQuery): Promise<void> {
    if (this.#session === undefined) return;
    const since = Date.parse(operation.metadata.creationTimestamp) - LOOKBACK_MS;
    const nodes = planes.map((each) => ({ ...each, role: 'controlplane' as const }));
    const deadline = AbortSignal.timeout(LOG_DEADLINE_MS);
    if (this.sharedLogs !== undefined) {
      const late = once(deadline, 'abort').then(() => undefined);
      return this.adoptLogs((await Promise.race([this.sharedLogs(nodes), late])) ?? [], since);
    }
    const reader = createActivityReader({
      session: this.#session,
      clock: { now: () => now },
      apis: ['kubernetes'],
      since,
      onRequest: (request) => this.callers.add(request),
    });
    const { coverage } = await reader.read(nodes, deadline);
    this.adoptLogs(coverage, since);
  }
}

/** Roles that cannot be read restart everything, so an API server that is only restarting must not count as that. */
function unlessTransient(error: unknown): undefined {
  if (isKubeError(error, 'forbidden', 'too-large') || (isKubeError(error) && error.status === 404)) return undefined;
  throw error;
}

const surveys = new WeakMap<object, Survey>();

/** The survey that every reader of a session shares. */
export function surveyOf(session: Surveyed): Survey {
  return surveys.getOrInsertComputed(session, () => new Survey(session));
}
