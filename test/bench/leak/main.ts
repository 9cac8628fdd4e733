import { readOptions } from '../../support/options.ts';
import { DEFAULT_ROWS, measureRows } from './rows.ts';

const { positionals, values } = readOptions(
  `usage: node test/bench/leak/main.ts [--contract vX.Y] [ROW...]

Rotates a fresh real cluster of three control planes and a worker for each row, under traffic, and prints one JSON line.
Rows that are joined by + run in turn on one cluster. talosctl outdates its bundle, so put Ichor's rows first.
--contract is the Talos version for which keys and configs are generated.
Ichor is built from the last commit. Needs Linux, root, Go and the git history.

  leak                 rotate --all --compromised, with a client of the virtual IP
  leak-released        the same with release 6e3ba07f
  leak-plain-reboots   the same without the stop of kube-apiserver before a reboot
  leak-busy            the same with 50 requests a second and docs/examples/graceful-api-server.yaml
  far                  leak, with 850 Secrets in an etcd of 140 MB, from 80 ms and 50 Mbit/s away
  large                the encryption key of a single node with ten times those Secrets
  two-cas              rotate-ca: the Talos and Kubernetes CAs
  talosctl             the same with talosctl rotate-ca
  etcd                 rotate --only etcd
  talosctl-etcd        the same with talosctl rotate-ca --etcd, which needs Talos 1.15 and --contract v1.15

By default the first four run once, and two-cas and talosctl three times, which takes about 95 minutes.
far also needs /dev/net/tun.
`,
  { options: { contract: { type: 'string' } }, allowPositionals: true },
);

for (const name of positionals.length > 0 ? positionals : DEFAULT_ROWS) {
  for (const row of await measureRows(name.split('+'), values.contract))
    process.stdout.write(`${JSON.stringify(row)}\n`);
}
