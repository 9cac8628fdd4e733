/**
 * Runs Talos API clients in a separate process, so that their memory can be measured. The parent sends a command, and
 * this process replies with its measurements.
 */
import 'reflect-metadata';
import { readdirSync } from 'node:fs';
import { parseCertificate, Secret } from '../../pkg/pki/index.ts';
import { createTalosMachine, type Identity, type TalosMachine } from '../../pkg/talos/index.ts';

/** A command from the parent: connect to that many nodes and stay idle, or make that many calls to one node. */
export interface ClientOrder {
  readonly address: string;
  readonly port: number;
  readonly trust: string;
  readonly certificate: string;
  readonly key: string;
  readonly idle: number;
  readonly calls: number;
}

/**
 * Memory use in bytes, and the number of open sockets. `before` is measured after loading all modules and calling one
 * node.
 */
export interface ClientReport {
  readonly before: { readonly resident: number; readonly heap: number; readonly sockets: number };
  readonly after: { readonly resident: number; readonly heap: number; readonly sockets: number };
}

process.once('message', async (order: ClientOrder) => {
  const identity: Identity = {
    trust: [parseCertificate(order.trust)],
    credentials: { certificate: parseCertificate(order.certificate), key: Secret.of('private-key', order.key) },
  };
  const connect = () => createTalosMachine({ name: 'cp', address: order.address, port: order.port, ...identity });
  const first = connect();
  await callMany(first, 500);
  const before = measure();
  const idle = await connectMany(connect, order.idle);
  await callMany(first, order.calls);
  const after = measure();
  for (const machine of [first, ...idle]) machine.close();
  process.send?.({ before, after } satisfies ClientReport, () => process.disconnect());
});

async function connectMany(connect: () => TalosMachine, count: number): Promise<TalosMachine[]> {
  const machines: TalosMachine[] = [];
  while (machines.length < count) {
    const some = Array.from({ length: Math.min(20, count - machines.length) }, connect);
    await Promise.all(some.map((machine) => machine.version()));
    machines.push(...some);
  }
  return machines;
}

/**
 * Makes many calls, some of which are cancelled or refused. One in a hundred uses a new connection, and the rest share
 * one.
 */
async function callMany(machine: TalosMachine, count: number): Promise<void> {
  for (let done = 0; done < count; done += 100) {
    const controller = new AbortController();
    const refused = machine.etcd.status().catch(() => {});
    const cancelled = machine.version({ signal: controller.signal }).catch(() => {});
    controller.abort();
    const others = Array.from({ length: 97 }, () => machine.version());
    await Promise.all([refused, cancelled, machine.version({ fresh: true }), ...others]);
  }
}

function measure() {
  globalThis.gc?.();
  globalThis.gc?.();
  const { rss, heapUsed } = process.memoryUsage();
  const sockets = readdirSync('/proc/self/fd').length;
  return { resident: rss, heap: heapUsed, sockets };
}
