import { readOptions } from '../../support/options.ts';
import { DEFAULT_ROWS, measureRow } from './rows.ts';

const { positionals } = readOptions(
  `usage: node test/bench/leak/main.ts [ROW...]

Rotates a fresh real cluster of three control planes and a worker for each row, under traffic, and prints one JSON line.
Ichor is built from the last commit. Needs Linux, root, Go and the git history.

  leak                 rotate --all --compromised, with a client of the virtual IP
  leak-released        the same with release 6e3ba07f
  leak-plain-reboots   the same without the stop of kube-apiserver before a reboot
  leak-busy            the same with 50 requests a second and docs/examples/graceful-api-server.yaml
  far                  leak, with 850 Secrets in an etcd of 140 MB, from 80 ms and 50 Mbit/s away
  large                the encryption key of a single node with ten times those Secrets
  two-cas              rotate-ca: the Talos and Kubernetes CAs
  talosctl             the same with talosctl rotate-ca

By default the first four run once and the last two three times, which takes about 95 minutes.
far also needs /dev/net/tun.
`,
  { options: {}, allowPositionals: true },
);

for (const name of positionals.length > 0 ? positionals : DEFAULT_ROWS) {
  process.stdout.write(`${JSON.stringify(await measureRow(name))}\n`);
}
