import { resolve } from 'node:path';
import { shellQuote } from '../../../../pkg/files/index.ts';
import { TALOS_MINORS } from '../../../../pkg/machineconfig/index.ts';
import {
  type ControllerStatus,
  checkLabOptions,
  LAB_CLUSTER,
  type LabStatus,
  launchLab,
  type OpenLabOptions,
  type Rehearsal,
  runLab,
  SETTLE_SECONDS,
} from '../../../lab/index.ts';
import { MAX_WORKERS } from '../../../lab/lab.ts';
import { CliError } from '../../cli-error.ts';
import { flag, type Invocation, text } from '../../command.ts';
import type { ExitName } from '../../exit-codes.ts';
import { labDirectory } from './lab-of.ts';
import { statusText } from './lab-text.ts';
import { rehearsalOf } from './rehearsal.ts';

/** `ichor lab up` */
export async function labUp(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const directory = labDirectory(invocation, invocation.argument);
  const rehearsal = await rehearsalOf(invocation);
  const options = optionsOf(invocation, directory, rehearsal);
  checkLabOptions(options);
  if (rehearsal !== undefined) output.say(topologyLine(rehearsal, options, invocation));
  if (flag(invocation.options, 'foreground')) return serveHere(invocation, options);
  using _wait = environment.notices?.call('the lab to start');
  const { status, cleaned } = await launchLab({
    program: environment.program,
    args: [
      'lab',
      'up',
      directory,
      '--foreground',
      ...forwarded(invocation, options),
      ...(rehearsal?.topology === 'cluster' ? [] : ['--offline']),
    ],
    directory,
  });
  if (cleaned) output.say('note: deleted the leftover files of an earlier lab');
  await output.result(status, upText(status));
  return 'ok';
}

/** Runs the lab in this process until Ctrl-C, or until another process stops it. */
async function serveHere({ environment, output }: Invocation, options: OpenLabOptions): Promise<ExitName> {
  let isReady = false;
  // Aborts if the parent process exits before the lab is ready, because the user would not know that the lab exists.
  const orphaned = new AbortController();
  process.once('disconnect', () => !isReady && orphaned.abort());
  // The IPC channel would otherwise keep this process alive after a failed start.
  process.channel?.unref();
  let printed: Promise<void> | undefined;
  await runLab({
    ...options,
    signal: AbortSignal.any([environment.interrupted, orphaned.signal]),
    onReady(status, cleaned) {
      isReady = true;
      // In the foreground, print the status. In the background, send it to the parent process, which then exits.
      if (process.send === undefined)
        printed = output.result(status, `${upText(status)}\n\nPress Ctrl-C to stop the lab.`);
      else process.send({ status, cleaned });
    },
  });
  await printed;
  return 'ok';
}

/** The options of `lab up` that are passed on to the background process. */
function forwarded({ options, environment }: Invocation, lab: OpenLabOptions): string[] {
  const { workingDirectory } = environment;
  const values = [
    `--control-planes=${lab.controlPlanes}`,
    `--workers=${lab.workers}`,
    `--talos=${lab.talosVersion}`,
    `--boot-seconds=${lab.bootSeconds}`,
    ...(lab.controller === undefined ? [] : ['--controller']),
  ];
  const paths = ['from', 'identity'].flatMap((name) => {
    const value = text(options, name);
    return value === undefined ? [] : [`--${name}`, resolve(workingDirectory, value)];
  });
  return [...values, ...paths, ...(options.replaceKeys === false ? ['--no-replace-keys'] : [])];
}

function topologyLine(
  { topology, controlPlanes, workers }: Rehearsal,
  lab: OpenLabOptions,
  { options }: Invocation,
): string {
  const size = `The lab has ${lab.controlPlanes} control plane and ${lab.workers} worker nodes.`;
  if (topology === 'assumed') {
    if (options.controlPlanes !== undefined && options.workers !== undefined) return size;
    return `warning: the real topology is unknown. ${size} Set them with --control-planes and --workers.`;
  }
  const source = topology === 'cluster' ? 'the running cluster' : 'the machine configs';
  return `Read ${controlPlanes}+${workers} nodes from ${source}. ${size}`;
}

function optionsOf(invocation: Invocation, directory: string, rehearsal: Rehearsal | undefined): OpenLabOptions {
  const { options, environment } = invocation;
  const hasController = flag(options, 'controller');
  const planes = numberOf(invocation, 'controlPlanes', '--control-planes');
  const workers = numberOf(invocation, 'workers', '--workers');
  return {
    directory,
    controlPlanes: planes ?? rehearsal?.controlPlanes ?? 3,
    workers: workers ?? Math.min(rehearsal?.workers ?? 1, MAX_WORKERS),
    talosVersion: versionOf(text(options, 'talos') ?? rehearsal?.talosVersion ?? '1.14'),
    bootSeconds: numberOf(invocation, 'bootSeconds', '--boot-seconds') ?? (hasController ? 0.5 : 5),
    ...(hasController && { controller: { program: environment.program, identity: text(options, 'identity') } }),
    ...(rehearsal === undefined ? {} : { blueprint: rehearsal.blueprint }),
  };
}

function numberOf({ options }: Invocation, name: string, option: string): number | undefined {
  const value = text(options, name);
  if (value === undefined) return undefined;
  const number = Number(value);
  if (Number.isFinite(number)) return number;
  throw new CliError('usage', `${option}: "${value}" is not a number`);
}

/** Converts `1.12`, `v1.12`, `1.12.3` or `1.15.0-beta.1` to a full version string. */
function versionOf(given: string): string {
  const match = /^v?1\.(\d+)(?:\.(\d+(?:-[a-z]+\.\d+)?))?$/.exec(given);
  const minor = Number(match?.[1]);
  if (match === null || minor < TALOS_MINORS.oldest || minor > TALOS_MINORS.known) {
    throw new CliError(
      'usage',
      `--talos: a lab supports Talos 1.${TALOS_MINORS.oldest} to 1.${TALOS_MINORS.known}, not "${given}"`,
    );
  }
  return `1.${minor}.${match[2] ?? (minor === 14 ? '1' : '0')}`;
}

function upText(status: LabStatus): string {
  const directory = shellQuote(status.directory);
  return [
    statusText(status),
    '',
    ...(status.controller === undefined
      ? [
          'Rehearse a rotation, open a shell, list the faults, or stop the lab:',
          `  ichor cluster rotate --all --follow --settle 2s --dir ${directory}`,
        ]
      : [
          ...controllerLines(status.controller, status.bootSeconds),
          '',
          'Open a shell, list the faults, or stop the lab:',
        ]),
    `  ichor lab shell ${directory}`,
    '  ichor lab break --list',
    `  ichor lab down ${directory}`,
  ].join('\n');
}

function controllerLines({ kubeconfig, example }: ControllerStatus, bootSeconds: number): string[] {
  const { name, namespace } = LAB_CLUSTER;
  return [
    `The lab is the TalosCluster ${name} in ${namespace}. It is for rehearsals only, and its waits are short: nodes boot in ${bootSeconds} s, and the controller's settle times and wait for tokens are cut to ${SETTLE_SECONDS} s.`,
    '',
    'Open the web UI with the link above, which grants admin access to the lab. Or start a rotation with kubectl, and read what it needs from you:',
    `  export KUBECONFIG=${shellQuote(kubeconfig)}`,
    `  kubectl apply -f ${shellQuote(example)}`,
    "  kubectl wait talosoperation/rotate-all --for=jsonpath='{.status.reason}'=AwaitingCredentials --timeout=10m",
    "  kubectl get talosoperation rotate-all -o jsonpath='{.status.advice}'",
    '',
    'Or rotate with the CLI:',
    `  ichor cluster rotate-ca ${name} --follow --kubeconfig ${shellQuote(kubeconfig)}`,
  ];
}
