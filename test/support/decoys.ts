// node test/support/decoys.ts COMMAND...   runs the command while decoys hold a node's ports, and fails if one is used
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';

const PORTS = { etcd: 2379, 'kube-apiserver': 6443, kubelet: 10250, apid: 50000, trustd: 50001 };

const used = new Set<string>();
for (const [name, port] of Object.entries(PORTS)) {
  const decoy = createServer((socket) => {
    used.add(`${port} (${name})`);
    socket.destroy();
  });
  await once(decoy.listen(port, '0.0.0.0').unref(), 'listening');
}

const [program = '', ...args] = process.argv.slice(2);
const [code] = await once(spawn(program, args, { stdio: 'inherit' }), 'exit');
if (used.size > 0) console.error(`the tests connected to another program's port: ${[...used].join(', ')}`);
process.exitCode = used.size > 0 ? 1 : (code ?? 1);
