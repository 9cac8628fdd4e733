import {
  type ApiReply,
  type ApiRequest,
  type ApiUser,
  apiVersionOf,
  groupVersions,
  type History,
  notAllowed,
  type Route,
  selectionOf,
} from '../../simulator/kube/index.ts';
import { type Catalog, discovery } from './discovery.ts';
import { addressOf, mediaTypeOf, readBody, send } from './http.ts';
import type { Request, Response } from './port.ts';
import { type Form, formOf, type Printing, represent } from './representation.ts';
import { review } from './reviews.ts';
import { watch } from './watch.ts';

/** The objects behind one Kubernetes API: those of the simulated cluster, or of the management API. */
export interface ObjectApi extends Catalog {
  readonly history: History;
  routeOf(path: string): Route | undefined;
  answer(request: ApiRequest): ApiReply;
  now(): number;
  /** The revision before which this server knows no changes. */
  beganAt(): number;
}

/** Serves discovery, reviews, objects, tables and watches to a user who is authorized for the request. */
export async function serveUser(api: ObjectApi, user: ApiUser, request: Request, response: Response): Promise<void> {
  const { path, query } = addressOf(request);
  const body = await readBody(request);
  const method = request.method ?? 'GET';
  if (!body.ok) {
    send(response, neverCreated(api, method, path) ?? body.reply);
    return;
  }
  const { accept } = request.headers;
  const told = method === 'GET' ? discovery(api, path, accept) : review(path, method, user, body.value);
  if (told !== undefined) {
    send(response, told);
    return;
  }
  const warn = (text: string): void =>
    void response.appendHeader('warning', `299 - ${JSON.stringify(text.replaceAll(/[^ -~]/g, '?'))}`);
  const contentType = mediaTypeOf(request) || undefined;
  serveObjects(
    api,
    { method, path, query, body: body.value, contentType, user, warn },
    { response, form: formOf(accept) },
  );
}

interface Wanted {
  readonly response: Response;
  readonly form: Form;
}

type ObjectRequest = ApiRequest & { readonly query: Readonly<Record<string, string>> };

function serveObjects(api: ObjectApi, asked: ObjectRequest, { response, form }: Wanted): void {
  const { history } = api;
  const { method, path, query } = asked;
  const route = api.routeOf(path);
  const printing = (): Printing => ({ now: api.now(), includeObject: query.includeObject });
  if (route !== undefined) history.refresh(route.resource);
  const reply = api.answer(asked);
  if (route === undefined) {
    send(response, unrouted(api, reply, path));
    return;
  }
  // Reply at once if this is not a watch, or if listing failed. A watch on one named object starts even after an error,
  // because the object may be created later.
  const isWatch = method === 'GET' && (query.watch === 'true' || query.watch === '1');
  if (!isWatch || (reply.status !== 200 && route.name === undefined)) {
    send(response, represent(reply, route.resource, form, printing()));
    return;
  }
  const { resource, namespace, name } = route;
  const fieldSelector = name === undefined ? query.fieldSelector : `metadata.name=${name}`;
  const selected = selectionOf(resource, namespace, { ...query, fieldSelector });
  if (!selected.ok) send(response, selected.reply);
  else
    watch(response, {
      history,
      resource,
      selection: selected.selection,
      query,
      form,
      printing,
      beganAt: api.beganAt(),
    });
}

/** The 405 reply to a POST for a resource that the lab cannot create. It does not depend on the request body. */
function neverCreated(api: ObjectApi, method: string, path: string): ApiReply | undefined {
  const route = method === 'POST' ? api.routeOf(path) : undefined;
  if (route === undefined || route.name !== undefined || route.resource.create !== undefined) return undefined;
  return notAllowed(route.resource, 'create');
}

/** Replaces a JSON 404 reply with a plain-text one if the path is outside every API group. */
function unrouted({ resources }: Catalog, reply: ApiReply, path: string): ApiReply {
  const known = groupVersions(resources).map(
    (each) => `${each.group === '' ? '/api' : '/apis'}/${apiVersionOf(each)}/`,
  );
  const isInside = known.some((prefix) => path.startsWith(prefix));
  return reply.status === 404 && !isInside ? { status: 404, body: '404 page not found\n' } : reply;
}
