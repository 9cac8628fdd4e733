import { type Activity, type Caller, MAX_CALLERS, type Use } from '../../rotation/clients/model.ts';

/** One request in a log. */
export interface Request extends Caller {
  /** Milliseconds since the epoch. */
  readonly time: number;
  /** False for the earlier entries of a request that is logged several times. */
  readonly isCounted: boolean;
  /** The pod that the request's token is bound to. */
  readonly pod?: string | undefined;
  readonly podUid?: string | undefined;
  /** If the API server found the token stale, the latest time at which it can have been issued. */
  readonly tokenIssuedBy?: number | undefined;
  readonly isWatch?: boolean;
  /** The resource that it asks for, such as `pods`, or else its path. */
  readonly resource?: string;
  /** Set in the entry that was written when the request ended. */
  readonly endedAt?: number | undefined;
  /** The control plane whose audit log has the request. */
  readonly node?: string | undefined;
}

/** Selects the logged requests that a `Ledger` counts. */
export interface LedgerOptions {
  /** Requests before this time are used only to determine how old a credential is. */
  readonly since: number;
  /** Also list Ichor and the cluster's components. */
  readonly includeOwn?: boolean | undefined;
  /** Sees every request, whether or not it is counted, except those of a backfill. */
  readonly onRequest?: (request: Request) => void;
}

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

/** Adds up requests by caller, in bounded memory. */
export class Ledger {
  readonly #options: LedgerOptions;
  readonly #clients = new Map<string, Writable<Use>>();
  /**
   * Pods, cluster components and Ichor itself. They are kept apart so that they cannot fill the limited client list.
   */
  readonly #routine = new Map<string, Writable<Use>>();
  readonly #credentials = new Map<string, { firstSeen: number; issuedAt?: number }>();
  #overflow: Activity['overflow'];
  /** Detects a request that pretends to come from a cluster component. Such a request counts as a client's. */
  isImpostor: (request: Request) => boolean = () => false;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** Notes a token that something other than a kubelet or a controller requested. Nothing renews it for its holder. */
  issued(credentialId: string, time: number): void {
    const known = this.#credential(credentialId, time);
    if (known !== undefined) known.issuedAt = time;
  }

  add(request: Request, isBackfill = false): void {
    if (!isBackfill) this.#options.onRequest?.(request);
    const isOwn = request.isOwn && !this.isImpostor(request);
    if (isOwn && this.#options.includeOwn !== true) return;
    const { api, user, agent, address, time } = request;
    const isRequested =
      request.credential === 'pod-token' && this.#credentials.get(request.credentialId)?.issuedAt !== undefined;
    const credential = isRequested ? 'token' : request.credential;
    const isRoutine = isOwn || credential === 'pod-token';
    const credentialId = isRoutine ? '' : request.credentialId;
    if (credentialId !== '') this.#credential(credentialId, time);
    if (time < this.#options.since) return;

    const uses = isRoutine ? this.#routine : this.#clients;
    const key = `${api}\n${user}\n${credential}\n${credentialId}\n${agent}\n${address}`;
    const requests = request.isCounted ? 1 : 0;
    const use = uses.get(key);
    if (use !== undefined) {
      use.firstSeen = Math.min(use.firstSeen, time);
      use.lastSeen = Math.max(use.lastSeen, time);
      use.requests += requests;
    } else if (uses.size < MAX_CALLERS) {
      uses.set(key, {
        api,
        user,
        credential,
        credentialId,
        agent,
        address,
        isOwn,
        firstSeen: time,
        lastSeen: time,
        requests,
      });
    } else {
      const { requests: before = 0, lastSeen = 0 } = this.#overflow ?? {};
      // Pods and cluster components do not advance `lastSeen`, because a rotation does not wait for them.
      this.#overflow = { requests: before + requests, lastSeen: isRoutine ? lastSeen : Math.max(lastSeen, time) };
    }
  }

  snapshot(): Omit<Activity, 'coverage'> {
    return {
      uses: [...this.#clients.values(), ...this.#routine.values()].map((use) => ({ ...use })),
      credentials: new Map([...this.#credentials].map(([id, times]) => [id, { ...times }])),
      overflow: this.#overflow,
    };
  }

  #credential(id: string, time: number): { firstSeen: number; issuedAt?: number } | undefined {
    const known = this.#credentials.get(id);
    if (known !== undefined) known.firstSeen = Math.min(known.firstSeen, time);
    else if (this.#credentials.size < 2 * MAX_CALLERS) this.#credentials.set(id, { firstSeen: time });
    return this.#credentials.get(id);
  }
}
