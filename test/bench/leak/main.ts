import { readOptions } from '../../support/options.ts';
import { DEFAULT_ROWS, measureRow } from './rows.ts';

const { positionals } = readOptions(
  `usage: node test/bench/leak/main.ts [ROW...]

Rotates a fresh real cluster of three control planes and a worker for each row, under traffic, and prints one JSON line.
Ichor is built from the last commit. Needs Linux, root, Go and the git history.

  leak            rotate --all --compromised
  leak-released   the same with release ef8b4d6
  leak-busy       the same with 50 requests a second and docs/examples/graceful-api-server.yaml
  two-cas         the Talos and Kubernetes CAs
  talosctl        the same with talosctl rotate-ca

By default the first three run once and the last two three times, which takes about 80 minutes.
`,
  { options: {}, allowPositionals: true },
);

for (const name of positionals.length > 0 ? positionals : DEFAULT_ROWS) {
  process.stdout.write(`${JSON.stringify(await measureRow(name))}\n`);
}
