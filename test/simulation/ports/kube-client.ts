import { isIP } from 'node:net';
import { isListening } from '../../../internal/simulator/api-server-health.ts';
import { bootstrapUser } from '../../../internal/simulator/bootstrap-tokens.ts';
import { hasExpired } from '../../../internal/simulator/expiry.ts';
import { isDryRun } from '../../../internal/simulator/kube/verbs.ts';
import { type ApiReply, answer, failure } from '../../../internal/simulator/kube-api.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import { servingIssuer } from '../../../internal/simulator/transitions.ts';
import { withoutStack } from '../../../internal/simulator/without-stack.ts';
import type { World } from '../../../internal/simulator/world.ts';
import {
  type KubeClient,
  type KubeClientOptions,
  KubeError,
  type KubeErrorKind,
  type KubeRequest,
  type StatusCause,
} from '../../../pkg/kube/index.ts';
import { kindOf as errorKindOf } from '../../../pkg/kube/transport/reply.ts';
import { type FaultPlan, never, type SimProcess } from './faults.ts';

/** Everything that a client of a simulated API server needs. */
export interface SimKubeOptions {
  readonly world: World<Mint>;
  readonly process: SimProcess;
  readonly faults: FaultPlan;
  readonly options: KubeClientOptions;
  /** Answers the authenticated requests in place of the simulator. */
  readonly serve?: typeof answer;
}

/** An address that reaches any listening API server, even if the server's own port is closed to this host. */
export const LOAD_BALANCER = '10.5.0.251';

/** The default deadline of a request, as in `pkg/kube`. */
export const KUBE_DEADLINE_MS = 30_000;

/** Whether a request stores nothing, as a dry run does. It is then not among the calls that can be lost or land late. */
export function isRead({ method, path, query = {}, body }: KubeRequest): boolean {
  return method === 'GET' || isDryRun({ method, path, query, body });
}

/** A client of the API server on one simulated control plane. */
export function createSimKube({ world, process, faults, options, serve = answer }: SimKubeOptions): KubeClient {
  const { server } = options;
  const { hostname: address, port: written } = new URL(server);
  // A URL omits the port if it is the scheme's default.
  const port = Number(written || 443);
  /** The reads that this client has already logged. The log keeps each only once. */
  const asked = new Set<string>();
  // Log a connection to a hostname for the checks. Simulated nodes and endpoints have IP addresses, so Ichor must have
  // taken the hostname from a node's response.
  if (isIP(address) === 0) faults.log.requests.add(`CONNECT ${address}`);

  function fail(request: KubeRequest, kind: KubeErrorKind, found: string): KubeError {
    return withoutStack(() => new KubeError({ kind, server, doing: request.doing, found, outcome: 'not-done' }));
  }

  function route(): SimMachine | undefined {
    if (address === LOAD_BALANCER) return world.planes().find((plane) => isListening(world, plane));
    return world.closedPorts.includes(port) ? undefined : world.at(address);
  }

  /** The machine whose API server answers at this address. */
  function connect(request: KubeRequest): SimMachine {
    const machine = route();
    if (machine?.plane?.apiServer.port !== port || !isListening(world, machine)) {
      throw fail(request, 'unreachable', `connect ECONNREFUSED ${address}:${port}`);
    }
    if (!options.trust.some((ca) => ca.fingerprint === servingIssuer(machine))) {
      throw fail(request, 'untrusted-server', 'its certificate is by no CA that we trust');
    }
    if (hasExpired(world.clock, machine.taken.kubernetes?.issuing))
      throw fail(request, 'untrusted-server', 'certificate has expired');
    return machine;
  }

  /** Answers a request made with a bootstrap token, which may only do a SelfSubjectReview. No fault is injected. */
  async function reviewSelf(request: KubeRequest, token: string): Promise<unknown> {
    const user = bootstrapUser(world, connect(request), token);
    if (user === undefined) throw errorOf(server, request, failure(401, 'Unauthorized', 'Unauthorized'));
    if (request.path.endsWith('/selfsubjectreviews')) return { status: { userInfo: { username: user.name } } };
    throw errorOf(server, request, failure(403, 'Forbidden', `${user.name} cannot access ${request.path}`));
  }

  /** Answers a SelfSubjectReview for a client certificate. Every accepted certificate counts as an administrator's. */
  async function reviewAdmin(request: KubeRequest): Promise<unknown> {
    enter(request);
    return { status: { userInfo: { username: 'admin', groups: ['system:masters'] } } };
  }

  /** Returns the node whose API server authenticates this client. */
  function enter(request: KubeRequest): SimMachine {
    const machine = connect(request);
    const { credentials } = options;
    const issuer = credentials.kind === 'certificate' ? world.mint.issuerOf(credentials.certificate) : undefined;
    // The API server verifies the client certificate again on every request.
    if (!(machine.taken.kubernetes?.accepted ?? []).some((ca) => ca.fingerprint === issuer)) {
      throw fail(request, 'unauthorized', 'Unauthorized');
    }
    return machine;
  }

  function perform(request: KubeRequest): unknown {
    const { method, path, query = {}, body } = request;
    const reply = serve(world, enter(request), { method, path, query, body });
    const isFine = reply.status < 300 || request.alsoAccept?.includes(reply.status) === true;
    if (!isFine) throw errorOf(server, request, reply);
    return reply.body;
  }

  async function write<T>(request: KubeRequest): Promise<T> {
    faults.log.requests.add(`${request.method} ${request.path}`);
    enter(request);
    const silence = (): KubeError =>
      new KubeError({ kind: 'timeout', server, doing: request.doing, found: 'no reply', outcome: 'unknown' });
    return faults.make(process, {
      name: `${request.method} ${kindOf(request.path)}`,
      deadlineMs: request.deadlineMs ?? KUBE_DEADLINE_MS,
      perform: () => perform(request) as T,
      canLand: () => route()?.isUp === true,
      refusal: () => fail(request, 'server-error', 'etcdserver: leader changed'),
      silence,
    });
  }

  return {
    server,
    request<T>(request: KubeRequest): Promise<T> {
      if (process.isDead) return never();
      if (options.credentials.kind === 'token')
        return reviewSelf(request, options.credentials.token.expose()) as Promise<T>;
      if (request.path.endsWith('/selfsubjectreviews')) return reviewAdmin(request) as Promise<T>;
      if (!isRead(request)) return write<T>(request);
      const name = `${request.method} ${request.path}${request.method === 'GET' ? '' : ' (dry run)'}`;
      if (!asked.has(name)) {
        asked.add(name);
        faults.log.requests.add(name);
      }
      // As in the Talos client, the answer is computed synchronously and only then wrapped in a promise.
      try {
        return Promise.resolve(perform(request) as T);
      } catch (error) {
        return Promise.reject(error);
      }
    },
    watch() {
      throw new KubeError({
        kind: 'discovery',
        server,
        doing: 'watch',
        found: 'the simulated API server has no watches',
        outcome: 'not-done',
      });
    },
    close() {},
  };
}

/** The resource of a path, without names. */
function kindOf(path: string): string {
  const parts = path.split('/');
  return ['eviction', 'nodes', 'configmaps', 'deployments'].find((kind) => parts.includes(kind)) ?? path;
}

function errorOf(server: string, { doing }: KubeRequest, { status, body }: ApiReply): KubeError {
  const { reason, message, details } = body as {
    reason: string;
    message: string;
    details?: { name?: string; causes?: readonly StatusCause[] };
  };
  return withoutStack(
    () =>
      new KubeError({
        kind: errorKindOf(status, { reason, details }, message ?? ''),
        server,
        doing,
        found: message,
        outcome: 'not-done',
        status,
        reason,
        causes: details?.causes,
      }),
  );
}
