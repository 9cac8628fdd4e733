import { isApiServerReady, type SimMachine, servingIssuer, type World } from '../../../../internal/simulator/index.ts';
import { printsIn } from '../../ports/prints-in.ts';
import type { Audited } from './audit-log.ts';
import {
  type App,
  type Client,
  type ClientSpec,
  clientsOf,
  type Files,
  NAMESPACE,
  type Pod,
  processOf,
  type Site,
  type Token,
} from './model.ts';

/** client-go keeps a token for a minute, and Fluent Bit for ten. */
const TOKEN_MS = { quickly: 60_000, slowly: 600_000, never: Infinity };

/** Prometheus reads `ca.crt` for each scrape, and client-go 1.36 every five minutes. */
const CA_MS = { quickly: 0, slowly: 300_000, never: Infinity };

/** The time between the starts of a pod's containers. */
export const SIDECAR_MS = 1_000;

/** An API server accepts a mounted token for a year, but counts its uses after this age. */
const STALE_MS = 3_607_000;

const LONGEST_BACKOFF_MS = 30_000;

/** How many calls a client makes that calls only as its container starts. */
const START_CALLS = 3;

/** The clients of a pod that starts now. Each reads its files, and calls as soon as its container runs. */
export function startClients(site: Site, { spec }: App, files: Files, now: number): Client[] {
  return spec.containers.flatMap((clients, container) =>
    clients
      .filter((client) => !isOver(site, client, now))
      .map((client) => ({
        spec: client,
        container,
        token: { value: (client.usesCopy ? files.copy : files).token, readAt: now },
        ca: { value: (client.usesCopy ? files.copy : files).ca, readAt: now },
        accepted: [],
        dueAt: now + container * SIDECAR_MS,
        burstEndsAt: 0,
        failures: 0,
      })),
  );
}

function isOver({ beginsAt }: Site, { endsAt = Infinity }: ClientSpec, now: number): boolean {
  return now >= beginsAt + endsAt * 1_000;
}

/** Whether a client has done its work. One whose calls fail keeps trying. */
function isDone(site: Site, { spec, accepted, failures, lostAt }: Client, now: number): boolean {
  if (spec.calls === 'start') return accepted.length >= START_CALLS;
  return isOver(site, spec, now) && failures === 0 && lostAt === undefined;
}

/** A pod that starts makes the other applications' on-demand clients call, as a login does to Vault. */
export function causeDemand({ apps, world }: Site, { app }: Pod): void {
  const now = world.clock.now();
  for (const other of apps.filter((each) => each !== app)) {
    for (const client of clientsOf(other).filter(({ spec }) => spec.calls === 'demand')) {
      client.dueAt = now;
      client.burstEndsAt = now + other.random.pick([0, 30_000, 60_000]);
    }
  }
}

export function disconnect(client: Client): void {
  client.endWatch?.();
  client.connection = undefined;
}

/** Runs one second of a client. */
export function runClient(site: Site, pod: Pod, client: Client, files: Files): void {
  const { world } = site;
  const { spec, token, ca, connection } = client;
  const now = world.clock.now();
  if (now - token.readAt >= TOKEN_MS[spec.token]) [token.value, token.readAt] = [files.token, now];
  if (now - ca.readAt >= CA_MS[spec.ca]) [ca.value, ca.readAt] = [files.ca, now];
  if (spec.leads && pod.app.leader !== pod) return;

  const server = connection && world.find(connection.node)?.plane?.apiServer;
  if (connection && !(server?.isRunning && server.instance === connection.instance)) {
    if (client.endWatch) client.dueAt = now;
    disconnect(client);
  }
  const works = world.planes().some((plane) => trusts(client, plane) && accepts(plane, token.value));
  if (works !== (client.lostAt === undefined)) {
    client.lostAt = works ? undefined : now;
    site.tell(`${pod.name}: the ${spec.calls} of container ${client.container} ${works ? 'regains' : 'loses'} the API`);
  }
  if (isDone(site, client, now)) {
    if (spec.calls !== 'start') site.tell(`${pod.name}: the ${spec.calls} of container ${client.container} is done`);
    disconnect(client);
    pod.run.clients = pod.run.clients.filter((each) => each !== client);
    return;
  }
  if (now < client.dueAt) return;
  client.endWatch?.();
  client.failures = call(site, pod, client) ? 0 : client.failures + 1;
  client.dueAt = now + pauseOf(pod.app, client, now);
}

/** A certificate is verified only for a new connection. */
function trusts({ connection, ca }: Client, plane: SimMachine): boolean {
  return connection?.node === plane.name || printsIn(ca.value).includes(servingIssuer(plane));
}

/** Whether a client trusts the certificate of no API server. */
export function distrustsApi(world: World, client: Client): boolean {
  return !world.planes().some((plane) => trusts(client, plane));
}

function accepts({ plane }: SimMachine, { signer }: Token): boolean {
  const keys = plane?.apiServer.tokenKeys;
  return keys?.issuer === signer || keys?.accepted.some((key) => key === signer) === true;
}

function pauseOf({ random }: App, client: Client, now: number): number {
  const { spec, failures } = client;
  const everyMs = spec.every * 1_000;
  if (spec.calls === 'watch')
    return (1 + random.next()) * (failures === 0 ? everyMs : Math.min(400 * 2 ** failures, LONGEST_BACKOFF_MS));
  if (spec.calls !== 'demand' || now < client.burstEndsAt) return everyMs;
  const quietMs = random.between(300_000, 3_000_000);
  client.burstEndsAt = now + quietMs + random.between(0, 90_000);
  return quietMs;
}

/** Makes one request, and returns whether it was accepted. A failed handshake leaves nothing in the log. */
function call({ world, log, staleUses }: Site, pod: Pod, client: Client): boolean {
  const ready = world.planes().filter((plane) => isApiServerReady(world, plane));
  if (ready.length === 0) return false;
  const server = ready.find(({ name }) => name === client.connection?.node) ?? pod.app.random.pick(ready);
  if (!trusts(client, server)) return false;
  client.connection = { node: server.name, instance: server.plane?.apiServer.instance ?? 0 };
  const now = world.clock.now();
  if (!accepts(server, client.token.value)) {
    log.write(server.name, { ...requestOf(pod, client), user: {}, responseStatus: { code: 401 } }, 'ResponseStarted');
    return false;
  }
  const staleMs = now - client.token.value.issuedAt - STALE_MS;
  client.isStale = staleMs > 0;
  const request = { ...requestOf(pod, client), ...(client.isStale && staleAnnotation(pod, staleMs)) };
  if (client.spec.calls !== 'watch' || client.accepted.length === 0) log.write(server.name, request);
  client.accepted.push(now);
  if (client.isStale) staleUses.set(processOf(server), (staleUses.get(processOf(server)) ?? 0) + 1);
  if (client.spec.calls !== 'watch') return true;
  const auditID = `${pod.uid}-${client.container}-${now}`;
  const watch = { ...request, auditID, verb: 'watch', requestURI: `${request.requestURI}?watch=true` };
  log.write(server.name, watch, 'RequestReceived');
  client.endWatch = () => {
    client.endWatch = undefined;
    // An API server that is killed does not log the end of its watches.
    if (server.plane?.apiServer.isRunning || pod.app.random.chance(0.5))
      log.write(server.name, watch, 'ResponseComplete', now);
  };
  return true;
}

function staleAnnotation({ app }: Pod, staleMs: number): Pick<Audited, 'annotations'> {
  const text = `subject: system:serviceaccount:${NAMESPACE}:${app.spec.name}, seconds after warning threshold: ${Math.floor(staleMs / 1_000)}`;
  return { annotations: { 'authentication.k8s.io/stale-token': text } };
}

function requestOf({ app, name, uid }: Pod, { container, token, spec }: Client): Audited {
  const alike = app.spec.containers[container].filter(({ calls }) => calls === spec.calls);
  return {
    verb: 'list',
    requestURI: `/api/v1/${spec.calls === 'watch' ? 'services' : ['nodes', 'namespaces'][alike.indexOf(spec)]}`,
    userAgent: spec.calls === 'start' ? 'Go-http-client/2.0' : `program-${container}/1.0`,
    sourceIPs: ['10.244.0.2'],
    user: {
      username: `system:serviceaccount:${NAMESPACE}:${app.spec.name}`,
      extra: {
        'authentication.kubernetes.io/credential-id': [`JTI=${token.value.id}`],
        'authentication.kubernetes.io/pod-name': [name],
        'authentication.kubernetes.io/pod-uid': [uid],
      },
    },
  };
}
