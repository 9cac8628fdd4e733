import { createServer, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { SimMachine } from '../simulator/index.ts';
import { asFields, asList, asText } from './configuration.ts';
import type { Listener } from './network.ts';
import type { LabWorld, Served } from './served.ts';

/**
 * Serves etcd's plain HTTP port for metrics and health, if `listen-metrics-urls` is set. etcd reads its arguments at
 * startup, so a change takes effect only after a reboot.
 */
export function serveEtcdMetrics(lab: LabWorld, machine: SimMachine): Served {
  const server = createServer((request, response) => answer(lab, machine, request.url ?? '', response));
  const sockets = new Set<Socket>();
  let open: { readonly port: number; readonly listener: Listener } | undefined;

  function accept(socket: Socket): void {
    sockets.add(socket.on('close', () => sockets.delete(socket)));
    server.emit('connection', socket.resume());
  }

  async function close(): Promise<void> {
    const closed = open?.listener.close();
    open = undefined;
    for (const socket of sockets) socket.destroy();
    await closed;
  }

  return {
    sync() {
      const etcd = machine.plane?.etcd;
      const isThere = machine.isUp && !machine.isCutOff && etcd?.isRunning === true;
      const port = isThere ? metricsPort(etcd.startedWith) : undefined;
      if (port === open?.port) return;
      void close();
      if (port === undefined) return;
      const listener = lab.network.listen({ host: machine.address, port }, accept);
      listener.ready.catch((error: Error) => lab.log(machine.name, `etcd cannot listen on ${port}: ${error.message}`));
      open = { port, listener };
    },
    close,
  };
}

/** The port of the first URL in `listen-metrics-urls`. The host is ignored, because a lab node has one address. */
export function metricsPort(startedWith: string | undefined): number | undefined {
  if (startedWith === undefined) return undefined;
  const given = asFields(asFields(JSON.parse(startedWith)).extraArgs)['listen-metrics-urls'];
  const [first] = Array.isArray(given) ? asList(given).map(asText) : asText(given).split(',');
  const url = URL.parse(first ?? '');
  return url === null || url.protocol !== 'http:' ? undefined : Number(url.port || 80);
}

function answer({ world }: LabWorld, machine: SimMachine, path: string, response: ServerResponse): void {
  const isHealthy = world.etcd.isHealthy(machine);
  if (path === '/health') {
    response.writeHead(isHealthy ? 200 : 503, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ health: String(isHealthy), reason: isHealthy ? '' : 'RAFT NO LEADER' }));
  } else if (path === '/metrics') {
    response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' });
    const isLeader = world.etcd.leader === machine.name;
    response.end(`etcd_server_has_leader ${isHealthy ? 1 : 0}\netcd_server_is_leader ${isLeader ? 1 : 0}\n`);
  } else response.writeHead(404).end();
}
