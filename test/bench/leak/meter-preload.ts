// Loaded into the measured process. It writes what the process cost to cost.json beside itself.
import { subscribe } from 'node:diagnostics_channel';
import { writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import tls from 'node:tls';

const grpcCalls: Record<string, number> = {};
const receivedByPort: Record<string, number> = {};
const unread = new Set<() => void>();
let kubernetesCalls = 0;
let connections = 0;

function track(socket: tls.TLSSocket): void {
  const port = socket.remotePort ?? 0;
  function read(): void {
    if (unread.delete(read)) receivedByPort[port] = (receivedByPort[port] ?? 0) + socket.bytesRead;
  }
  connections += 1;
  unread.add(read);
  socket.once('close', read);
}

tls.connect = new Proxy(tls.connect, {
  apply(connect, self, args) {
    const socket: tls.TLSSocket = Reflect.apply(connect, self, args);
    return socket.once('secureConnect', () => track(socket));
  },
});
syncBuiltinESMExports();

subscribe('http2.client.stream.created', (message) => {
  const method = (message as { headers: { ':path': string } }).headers[':path'].replace(/.*\//, '');
  grpcCalls[method] = (grpcCalls[method] ?? 0) + 1;
});
subscribe('http.client.request.start', () => {
  kubernetesCalls += 1;
});

process.on('exit', () => {
  for (const read of unread) read();
  const sum = (counts: Record<string, number>): number => Object.values(counts).reduce((a, b) => a + b, 0);
  const totals = { receivedBytes: sum(receivedByPort), talosCalls: sum(grpcCalls), kubernetesCalls, connections };
  writeFileSync(new URL('cost.json', import.meta.url), JSON.stringify({ ...totals, receivedByPort, grpcCalls }));
});
