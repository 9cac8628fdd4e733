import { accountUser, type PodGroup } from '../../../pkg/kube/index.ts';
import type { PodTraits } from '../../../pkg/kube/workloads/pod-traits.ts';
import type { Coverage } from '../../rotation/clients/model.ts';
import {
  type CallingPod,
  callsOf,
  latest,
  type Program,
  type TokenUse,
  type Watch,
} from '../../rotation/workloads/program.ts';
import { type TokenHabit, type TokenPod, tokenHabitOf } from '../../rotation/workloads/token-habit.ts';
import type { Request } from '../clients/ledger.ts';

/** The most that the index holds, counted in times of calls. Beyond it, the logs count as incomplete. */
const CAPACITY = 2_000_000;
const SIZES = { program: 40, token: 10, poll: 10, watch: 3 };

/** Kubernetes cuts a generated name to this length before it adds the random part. */
const MAX_PREFIX_LENGTH = 58;

interface Entry extends Program {
  readonly podUid: string | undefined;
  readonly tokens: Map<string, TokenUse>;
  readonly calledAt: Map<string, number>;
  readonly watchedAt: Map<string, number>;
  readonly polledAt: Map<string, number>;
  readonly polls: Map<string, { readonly calledAt: Map<string, number>; readonly calls: Set<number> }>;
  readonly watches: Map<number, Watch>;
}

/** The requests of service accounts in the audit logs, by program. A request may be added more than once. */
export class Callers {
  /** By pod UID, when the new service-account key signed the token that the pod mounts. */
  readonly renewedAt: Map<string, number> = new Map();
  /** By user, by pod name, and by pod UID and user agent. The empty name stands for any pod. */
  readonly #programs = new Map<string, Map<string, Map<string, Entry>>>();
  /** By control plane, the time from which its log has been read without a gap or a filter, and its latest request. */
  readonly #readSince = new Map<string, number>();
  readonly #readUntil = new Map<string, number>();
  readonly #period: { readonly since: number; readonly until: number } | undefined;
  #size = 0;

  /** The time of every call and watch is kept only within `period`. */
  constructor(period?: { readonly since: number; readonly until: number }) {
    this.#period = period;
  }

  noteCoverage(coverage: readonly Coverage[]): void {
    for (const { node, api, span, hidesWorkloads } of coverage) {
      if (api !== 'kubernetes') continue;
      if (hidesWorkloads) this.#readSince.delete(node);
      else if (span !== undefined) this.#readSince.set(node, span.from);
    }
  }

  /** Since when every request to these control planes is known. Infinity if a log is filtered or was not read. */
  completeSince(planes: readonly { readonly name: string }[] = []): number {
    return planes.length === 0 || this.#size > CAPACITY
      ? Infinity
      : Math.max(...planes.map(({ name }) => this.#readSince.get(name) ?? Infinity));
  }

  /** Until when every log has been read. */
  get endsAt(): number {
    return this.#readUntil.size === 0 ? 0 : Math.min(...this.#readUntil.values());
  }

  add(request: Request): void {
    const { node = '', time, credentialId, isWatch = false, endedAt = Infinity } = request;
    raise(this.#readUntil, node, time);
    const entry = this.#entryOf(request);
    if (entry === undefined) return;
    const { tokens, watches } = entry;
    this.#size -= sizeOf(entry);
    raise(entry.calledAt, node, time);
    raise(isWatch ? entry.watchedAt : entry.polledAt, node, time);
    if (credentialId !== '') tokens.set(credentialId, withRequest(tokens.get(credentialId), request));
    if (!isWatch) this.#addPoll(entry, request);
    else if (this.#isInPeriod(time))
      watches.set(time, { start: time, end: Math.min(endedAt, watches.get(time)?.end ?? Infinity), node });
    this.#size += sizeOf(entry);
  }

  #addPoll({ polls }: Entry, { node = '', time, resource = '' }: Request): void {
    if (this.#period === undefined) return;
    const { calledAt, calls } = polls.getOrInsertComputed(resource, () => ({
      calledAt: new Map(),
      calls: new Set<number>(),
    }));
    raise(calledAt, node, time);
    const second = time - (time % 1_000);
    if (!this.#isInPeriod(time) || calls.has(second)) return;
    calls.add(second);
    this.#size += 1;
  }

  #isInPeriod(time: number): boolean {
    return this.#period !== undefined && time >= this.#period.since && time <= this.#period.until;
  }

  #entryOf({ user, pod = '', podUid, agent }: Request): Entry | undefined {
    if (!user.startsWith('system:serviceaccount:')) return undefined;
    const name = this.#size > CAPACITY ? '' : pod;
    const pods = this.#programs.getOrInsertComputed(user, () => new Map<string, Map<string, Entry>>());
    const programs = pods.getOrInsertComputed(name, () => new Map<string, Entry>());
    if (name === '') return undefined;
    return programs.getOrInsertComputed(`${podUid}\n${agent}`, () => {
      this.#size += SIZES.program;
      const times = { calledAt: new Map(), watchedAt: new Map(), polledAt: new Map() };
      return { podUid, agent, tokens: new Map(), polls: new Map(), watches: new Map(), ...times };
    });
  }

  /** A pod with its programs. Those of its init containers, and of an earlier pod with its name, are left out. */
  programsOf(namespace: string, traits: PodTraits): CallingPod {
    const { name, uid, account, startedAt, runningSince, tokenContainers } = traits;
    const pods = this.#programs.get(accountUser(namespace, account));
    const all = pods?.get(name)?.values() ?? [];
    const programs = [...all].filter(({ podUid = uid, calledAt }) => podUid === uid && latest(calledAt) >= startedAt);
    const accountCalled = (agent: string, from: number, to: number): boolean =>
      [...(pods?.values() ?? [])].some((own) =>
        [...own.values()].some((each) => each.agent === agent && callsOf(each).some((at) => at >= from && at < to)),
      );
    return { startedAt, runningSince, tokenContainers, programs, accountCalled };
  }

  /** The pods of a workload, each with the time of its token's renewal. */
  tokenPodsOf({ namespace, traits }: PodGroup): TokenPod[] {
    return traits.map((pod) => ({
      ...this.programsOf(namespace, pod),
      renewedAt: this.renewedAt.get(pod.uid) ?? Infinity,
    }));
  }

  /** What the pods of a workload do with their renewed tokens. */
  tokenHabitOf(pods: PodGroup): TokenHabit | undefined {
    return tokenHabitOf(this.tokenPodsOf(pods), this.endsAt);
  }

  /** Whether a pod of this workload has called. An earlier pod, which a drain may have replaced, is known by its name. */
  includes({ namespace, owner, name, pods, traits }: PodGroup): boolean {
    const prefix = `${name.split('/').at(-1)}-`.slice(0, MAX_PREFIX_LENGTH);
    const suffix = owner === 'Deployment' ? /^\w+(-\w+)?$/ : /^\w+$/;
    const isOwn = (pod: string): boolean =>
      pod === '' || pods.includes(pod) || (pod.startsWith(prefix) && suffix.test(pod.slice(prefix.length)));
    const accounts = [...new Set(traits.map(({ account }) => account))];
    return accounts.some((account) =>
      [...(this.#programs.get(accountUser(namespace, account))?.keys() ?? [])].some(isOwn),
    );
  }
}

function withRequest(
  use: TokenUse | undefined,
  { time, isWatch = false, tokenIssuedBy = Infinity }: Request,
): TokenUse {
  const { first = time, last = time, watches = false, issuedBy = Infinity } = use ?? {};
  const bound = Math.min(issuedBy, tokenIssuedBy);
  return {
    first: Math.min(first, time),
    last: Math.max(last, time),
    watches: watches || isWatch,
    ...(bound < Infinity && { issuedBy: bound }),
  };
}

/** The size of a program without the times of its polls. */
function sizeOf({ tokens, polls, watches }: Program): number {
  return tokens.size * SIZES.token + polls.size * SIZES.poll + watches.size * SIZES.watch;
}

function raise(times: Map<string, number>, node: string, time: number): void {
  times.set(node, Math.max(time, times.get(node) ?? time));
}
