import type { Certificate } from '../../../pkg/pki/index.ts';
import { answer, bootstrapUser, type SimMachine, type World } from '../../simulator/index.ts';
import { type ApiReply, type ApiUser, failure, historyOf, RESOURCES, routeOf } from '../../simulator/kube/index.ts';
import { auditRequest } from '../request-logs.ts';
import { addressOf, send } from './http.ts';
import { identify, isOpen, mayUse, type SpokenFor, spokenFor } from './identity.ts';
import { type ObjectApi, serveUser } from './objects.ts';
import type { Request, Response } from './port.ts';

/** The context in which one API server handles requests. */
export interface ApiOptions {
  readonly world: World;
  readonly machine: SimMachine;
  /** The revision at which this API server process started. It knows only later changes. */
  beganAt(): number;
  /** Called after every request that may have changed something. */
  changed(): void;
  log(line: string): void;
}

const ANONYMOUS: ApiUser = { name: 'system:anonymous', groups: ['system:unauthenticated'] };

/** Handles one request. `certificate` is the client's, if it presented one. */
export async function serveRequest(
  options: ApiOptions,
  request: Request,
  response: Response,
  certificate: Certificate | undefined,
): Promise<void> {
  const { path } = addressOf(request);
  const user = admitted(options, request, path, certificate);
  if ('status' in user) {
    send(response, user);
    return;
  }
  const { world, machine, beganAt } = options;
  const history = historyOf(world);
  const api: ObjectApi = {
    ...{ resources: RESOURCES, history, routeOf, beganAt },
    now: () => world.clock.now(),
    answer(asked) {
      const reply = answer(world, machine, asked, history);
      if (asked.method !== 'GET' && reply.status < 300) options.changed();
      return reply;
    },
  };
  await serveUser(api, user, request, response);
}

/** Authenticates and authorizes a request. Returns the user, or the error reply. */
function admitted(
  { world, machine, log }: ApiOptions,
  request: Request,
  path: string,
  certificate: Certificate | undefined,
): ApiUser | ApiReply {
  const { kubernetes, aggregator } = machine.taken;
  // kube-apiserver reloads both CA files when they change, so each request is checked against their current content.
  const cas = { client: kubernetes?.accepted ?? [], requestheader: aggregator?.accepted ?? [], now: world.clock.now() };
  const { headers, method = 'GET' } = request;
  const userOfToken = (token: string): ApiUser | undefined => bootstrapUser(world, machine, token);
  const identified = identify({ certificate, headers }, { ...cas, userOfToken });
  const caller = identified.kind === 'user' ? { user: identified.user, certificate } : { user: undefined };
  const origin = { uri: path, agent: headers['user-agent'], address: request.socket.remoteAddress };
  auditRequest(machine, { ...caller, ...origin }, cas.now);
  if (identified.kind === 'user') {
    const asked = spokenFor(identified.user, headers);
    if (asked.kind !== 'user') return notImpersonated(identified.user, asked);
    return mayUse(asked.user, path) ? asked.user : forbidden(asked.user, method, path);
  }
  if (identified.kind === 'anonymous' && isOpen(path)) return ANONYMOUS;
  if (identified.kind === 'refused') log(`Unable to authenticate the request: ${identified.why}`);
  return failure(401, 'Unauthorized', 'Unauthorized');
}

const VERBS: Readonly<Record<string, string>> = {
  GET: 'get',
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
};

function notImpersonated({ name }: ApiUser, asked: Exclude<SpokenFor, { kind: 'user' }>): ApiReply {
  if (asked.kind === 'nobody')
    return failure(400, 'BadRequest', 'groups were to be impersonated without a user (Impersonate-User)');
  const message = `users "${asked.name}" is forbidden: User "${name}" cannot impersonate resource "users" in API group "" at the cluster scope`;
  return failure(403, 'Forbidden', message, { name: asked.name, kind: 'users' });
}

function forbidden({ name }: ApiUser, method: string, path: string): ApiReply {
  const route = routeOf(path);
  const verb = method === 'GET' && route?.name === undefined ? 'list' : (VERBS[method] ?? method.toLowerCase());
  if (route === undefined) return failure(403, 'Forbidden', `forbidden: User "${name}" cannot ${verb} path "${path}"`);
  const { resource, namespace } = route;
  const where = namespace === undefined ? 'at the cluster scope' : `in the namespace "${namespace}"`;
  const message = `${resource.plural} is forbidden: User "${name}" cannot ${verb} resource "${resource.plural}" in API group "${resource.group}" ${where}`;
  return failure(403, 'Forbidden', message, { kind: resource.plural });
}
