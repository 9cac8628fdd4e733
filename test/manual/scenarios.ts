import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../real/controller/management.ts';
import { startReplica } from '../real/controller/replica.ts';
import { run } from '../support/run.ts';
import { toolPath } from '../tools/tools.ts';
import { excerpt, type Outputs } from './blocks.ts';
import { ROOT, type Terminal } from './terminal.ts';

/** A scenario runs the commands of one documentation page on a lab, and returns the output for the page's blocks. */
export interface Scenario {
  readonly page: string;
  /** The programs that the scenario needs, such as etcd or kubectl. */
  readonly tools?: readonly string[];
  /** The path for a screenshot of the web UI, which is taken after `follow` has run. */
  readonly screenshot?: string;
  readonly follow: (terminal: Terminal) => Promise<Outputs>;
}

const BLANK = /^$/;
const SETTLE = { extra: '--settle 1s' };

export const SCENARIOS: readonly Scenario[] = [
  { page: 'README.md', screenshot: 'docs/images/ui.png', follow: readme },
  { page: 'docs/guides/first-rotation.md', follow: firstRotation },
  { page: 'docs/guides/leaked-secrets.md', follow: leak },
  { page: 'docs/troubleshooting.md', follow: block },
  { page: 'docs/guides/controller.md', tools: [...MANAGEMENT_TOOLS, 'kubectl'], follow: controller },
];

async function importLab(terminal: Terminal, controlPlanes = 3): Promise<void> {
  await terminal.run(`ichor lab up my-lab --boot-seconds 1 --control-planes ${controlPlanes}`);
  await terminal.run('ichor cluster import --dir prod', { extra: '--talosconfig my-lab/talosconfig' });
}

async function readme(terminal: Terminal): Promise<Outputs> {
  await terminal.run('ichor lab up my-lab --boot-seconds 1 --control-planes 1');
  const name = 'lab';
  await terminal.follow('ichor cluster import prod', { name, extra: '--talosconfig my-lab/talosconfig' });
  const extra = `--yes --follow ${SETTLE.extra}`;
  await terminal.follow('ichor cluster rotate-ca prod', { name, extra });
  await terminal.follow('ichor cluster credentials prod --merge', { name });
  await terminal.follow('ichor cluster bundle-export prod', { name });
  await terminal.run('ichor lab down my-lab');
  await importLab(terminal);
  await terminal.run('ichor cluster rotate --dir prod --all --yes', { ...SETTLE, exit: 5 });
  return { demo: await demo() };
}

/** The parts of the demo's output whose order is the same in every run. */
async function demo(): Promise<string> {
  const { code, stdout, stderr } = await run(process.execPath, ['cmd/demo/main.ts'], {
    cwd: ROOT,
    timeoutMs: 1_800_000,
  });
  if (code !== 0) throw new Error(`the demo exited with code ${code}:\n${stdout}${stderr}`);
  return excerpt(
    stdout,
    [/stage Accepting/, /./],
    [/Killed the controller/, /rebooted/],
    [/stage AwaitingCredentials/, /stage Rewriting/],
    [/BundleBackupStale is True/],
  );
}

async function firstRotation(terminal: Terminal): Promise<Outputs> {
  await importLab(terminal);
  await terminal.run('ichor etcd backup now --dir prod');
  const rotate = 'ichor cluster rotate --dir prod --all';
  const plan = await terminal.follow(rotate, { extra: '--dry-run' });
  // Switch to a lab with one control plane, which prints the same hand-off and summary much sooner.
  await terminal.run('ichor lab down my-lab && rm -r prod');
  await importLab(terminal, 1);
  const started = await terminal.run(`${rotate} --yes`, { ...SETTLE, exit: 5 });
  await terminal.run('ichor cluster credentials --dir prod --acknowledge');
  const finished = await terminal.follow('ichor cluster rotate --dir prod', SETTLE);
  await terminal.follow('ichor cluster credentials --dir prod --merge');
  await terminal.follow('ichor cluster bundle-export --dir prod');
  return {
    plan: excerpt(plan, [/^Cluster /, /^Last etcd backup/]),
    'hand-off': excerpt(started, [/^New credentials verified/, /^To complete the hand-off/]),
    summary: excerpt(finished, [/^All nine secrets were replaced/]),
  };
}

async function leak(terminal: Terminal): Promise<Outputs> {
  await importLab(terminal, 1);
  await terminal.follow('ichor cluster clients --dir prod');
  await terminal.follow('ichor cluster access --dir prod');
  await terminal.follow('ichor etcd backup now --dir prod');
  const rotated = await terminal.follow('ichor cluster rotate --dir prod --all --compromised', {
    extra: `--yes --follow ${SETTLE.extra}`,
  });
  await terminal.follow('ichor cluster credentials --dir prod --merge');
  await terminal.follow('ichor operation report --dir prod --format html > report.html');
  await terminal.follow('ichor cluster bundle-export --dir prod');
  await terminal.follow('ichor cluster status --dir prod --check');
  return {
    'leak-summary': excerpt(
      rotated,
      [/^Plan:/, /./],
      [/^Only these nodes/, BLANK],
      [/^All nine secrets were replaced/],
    ),
  };
}

async function block(terminal: Terminal): Promise<Outputs> {
  await terminal.follow('ichor lab up my-lab');
  await terminal.follow('ichor cluster rotate --dir my-lab --only talos --yes', { exit: 5 });
  await terminal.follow('ichor lab break power-loss w1 --dir my-lab');
  await terminal.follow('ichor cluster credentials --dir my-lab --acknowledge');
  const rotation = terminal.follow('ichor cluster rotate --dir my-lab');
  const ended = rotation.then((output) => Promise.reject(new Error(`the rotation did not block:\n${output}`)));
  let explained = '';
  while (!/^state +blocked/m.test(explained)) {
    await Promise.race([setTimeout(15_000), ended]);
    explained = await terminal.follow('ichor operation explain --dir my-lab');
  }
  await terminal.run('ichor lab mend --dir my-lab');
  await rotation;
  return { explain: excerpt(explained, [/^state /, /^ +4\. /]) };
}

/**
 * Runs the commands of the controller guide. It skips the Helm chart, because here the controller is a
 * local process beside a real API server.
 */
async function controller(terminal: Terminal): Promise<Outputs> {
  await using server = await startManagementCluster();
  await using _replica = await startReplica(server.kubeconfig, ['--settle', '1s']);
  terminal.env.KUBECONFIG = server.kubeconfig;
  await terminal.run(`ln -s '${toolPath('kubectl')}' bin/kubectl`);
  await terminal.run('kubectl create namespace ichor-system');
  const kubectl = (words: string): Promise<string> => terminal.follow(`kubectl -n ichor-system ${words}`);

  await importLab(terminal, 1);
  await terminal.follow('ichor cluster register prod --dir prod -n ichor-system --yes');
  await kubectl('wait taloscluster/prod --for=condition=Ready --timeout=5m');
  const registered = await kubectl('get talosclusters');
  await terminal.follow('ichor cluster rotate -n ichor-system --cluster prod --all --dry-run');
  const guide = await readFile(join(terminal.home, 'docs/guides/controller.md'), 'utf8');
  await terminal.run(/^kubectl [^\n]*<<EOF\n.*?\nEOF\n/ms.exec(guide)?.[0] ?? 'false');
  await kubectl(`wait talosoperation/rotate-all --for=jsonpath='{.status.reason}'=AwaitingCredentials --timeout=1h`);
  await kubectl(`get talosoperation rotate-all -o jsonpath='{.status.advice}'`);
  await terminal.follow('ichor cluster bundle-export prod -n ichor-system');
  await terminal.follow('ichor cluster credentials prod -n ichor-system --acknowledge');
  await kubectl('wait talosoperation/rotate-all --for=condition=Complete --timeout=1h');
  await terminal.follow('ichor cluster bundle-export prod -n ichor-system');
  await kubectl('wait taloscluster/prod --for=condition=Healthy --timeout=1h');
  return { registered, completed: await kubectl('get talosoperations') };
}
