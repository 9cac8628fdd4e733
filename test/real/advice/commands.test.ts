import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { generateLine } from '../../../internal/cli/backup/backup.ts';
import { controllerCommands, kubectlAcknowledge } from '../../../internal/store/kubernetes/advice.ts';
import { ROOT, readSources, withoutComments } from '../../architecture/sources.ts';
import { aFolder } from '../../builders/cli.ts';
import { describeReal } from '../../support/real.ts';
import { run } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';
import { type Mention, mentionsIn } from './mentions.ts';

/** Plugins of other projects, which kubectl does not parse. Their commands are not checked. */
const PLUGIN = /^kubectl (cnpg?|VALUE restart|argo rollouts) /;

/** Flags that talosctl has from 1.15, which the tests cannot build. The rest of such a command is checked. */
const NEWER_FLAGS = ['--etcd', '--with-pqc'];

/**
 * Why the program rejects a command. With `--help` it finds the subcommand and parses each flag and its value, but runs
 * nothing, so it contacts no host. That flag comes first, where no other can take it as its value.
 */
async function problemWith({ program, args, isCode }: Mention, home: string): Promise<string | undefined> {
  const env = { PATH: home, HOME: home, KUBECONFIG: join(home, 'none'), TALOSCONFIG: join(home, 'none') };
  const known = args.filter((each) => program !== 'talosctl' || !NEWER_FLAGS.includes(each));
  const { code, stdout, stderr } = await run(toolPath(program), ['--help=true', ...known], { cwd: home, env });
  // A sentence may end with the name of a flag.
  if (stderr.includes('flag needs an argument')) return undefined;
  const isProse = !isCode && /unknown command|before plugin name/.test(stderr);
  if (code !== 0) return isProse ? undefined : stderr.split('\n')[0];
  // For an unknown subcommand, the programs print the help of its group.
  const usage = /^Usage:\n((?: .*\n)+)/m.exec(stdout)?.[1] ?? '';
  const path = /^ +((?:[a-z][-\w]* )+)/.exec(usage)?.[1]?.trim().split(' ') ?? [];
  const next = args[args.indexOf(path.at(-1)) + 1] ?? '';
  const isGroup = path.length === 1 ? isCode : stdout.includes('Available Commands:');
  return isGroup && /^[a-z]/.test(next) ? `unknown subcommand ${next}` : undefined;
}

async function problemsIn(texts: readonly string[]): Promise<{ count: number; problems: string[] }> {
  using home = aFolder();
  const mentions = new Map(texts.flatMap(mentionsIn).map((each) => [[each.program, ...each.args].join(' '), each]));
  const problems: string[] = [];
  for (const [line, mention] of mentions) {
    if (PLUGIN.test(line)) continue;
    const problem = await problemWith(mention, home.path);
    if (problem !== undefined) problems.push(`${line}: ${problem}`);
  }
  return { count: mentions.size, problems };
}

/** The commands that are put together from parts, so that the source does not show them. */
function builtCommands(): string[] {
  const cluster = { namespace: 'ichor-system', name: 'prod' };
  return [
    generateLine({ talosVersion: 'v1.14.1', kubernetesVersion: '1.36.0', patch: 'patch.yaml' }),
    kubectlAcknowledge(cluster, 'rotate', { caRotation: { certificates: [] } }),
    ...controllerCommands(cluster, 'rotate', { patch: '{"spec":{"paused":false}}' }),
    ...controllerCommands(cluster, 'rotate', { args: ['operation', 'abort'] }),
  ];
}

describeReal('the talosctl and kubectl commands in messages and pages', { tools: ['talosctl', 'kubectl'] }, () => {
  it("are all accepted by those programs' parsers", async () => {
    const sources = readSources(['api', 'internal', 'pkg', 'ui/src']).filter(({ path }) => !/\.test\.tsx?$/.test(path));
    const pages = globSync(['README.md', 'docs/**/*.{md,yaml,sh}', 'charts/*/templates/**/*.{txt,yaml}'], {
      cwd: ROOT,
    });

    const { count, problems } = await problemsIn([
      ...sources.map(({ text }) => withoutComments(text)),
      ...pages.map((page) => readFileSync(join(ROOT, page), 'utf8')),
      ...builtCommands(),
    ]);

    expect(problems).toEqual([]);
    expect(count).toBeGreaterThan(100);
  });

  it.each([
    "'Apply it with talosctl apply-config --mode reboot, and wait.'",
    'Run talosctl etcd alarm clear.',
    'Run `talosctl restart-node`.',
    'Run `kubectl remove node`.',
    'kubectl -n a rollout reload deployment/b',
    "kubectl wait pod/a --for=jsonpath='{.a}'=b \\\n  --timeout=soon",
  ])('fail the check if they are invalid, for example %j', async (text) => {
    expect((await problemsIn([text])).problems).toHaveLength(1);
  });
});
