// Times a Talos API call beside bare grpc-js, and prints the medians as JSON.
import { ChannelCredentials } from '@grpc/grpc-js';
import { toPkcs8 } from '../../pkg/pki/index.ts';
import { createTalosMachine } from '../../pkg/talos/index.ts';
import { MachineServiceClient } from '../../proto/generated/talos/machine.ts';
import { aTalosServer } from '../builders/talos-server.ts';

const server = await aTalosServer({});
const machine = createTalosMachine({ name: 'cp1', address: server.address, port: server.port, ...server.identity });
const bare = bareClient();

const warm = await mediansMs({ ichor: () => machine.version(), grpcJs: () => callBare(bare) }, 200);
const fresh = await mediansMs({ ichor: () => machine.version({ fresh: true }), grpcJs: callOnNewConnection }, 20);
process.stdout.write(`${JSON.stringify({ warm, fresh })}\n`);
for (const each of [bare, machine, server]) each.close();

function bareClient(): MachineServiceClient {
  const { credentials, trust } = server.identity;
  return new MachineServiceClient(
    `127.0.0.1:${server.port}`,
    ChannelCredentials.createSsl(
      Buffer.from(trust[0]?.pem ?? ''),
      Buffer.from(toPkcs8(credentials.key).expose()),
      Buffer.from(credentials.certificate.pem),
    ),
    // Give each client its own connection. By default, grpc-js clients of one address share a connection.
    { 'grpc.use_local_subchannel_pool': 1 },
  );
}

function callBare(client: MachineServiceClient): Promise<unknown> {
  return new Promise((resolve, reject) =>
    client.version({}, (error, reply) => (error ? reject(error) : resolve(reply))),
  );
}

async function callOnNewConnection(): Promise<void> {
  const client = bareClient();
  await callBare(client);
  client.close();
}

/** The actions take turns, so that all of them see the same load. The first quarter of the rounds is a warm-up. */
async function mediansMs(actions: Record<string, () => Promise<unknown>>, rounds: number): Promise<object> {
  const runs = Object.entries(actions).map(([name, action]) => ({ name, action, times: [] as number[] }));
  for (let round = 0; round < rounds; round += 1) {
    for (const { action, times } of runs) {
      const started = performance.now();
      await action();
      if (round >= rounds / 4) times.push(performance.now() - started);
    }
  }
  return Object.fromEntries(runs.map(({ name, times }) => [name, times.toSorted((a, b) => a - b)[times.length >> 1]]));
}
