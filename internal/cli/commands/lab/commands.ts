import { FAULT_NAMES } from '../../../lab/fault-names.ts';
import { type Command, type OptionSpec, OUTPUT_OPTION } from '../../command.ts';

const LAB_DIRECTORY: OptionSpec = {
  flags: '--dir <directory>',
  summary: "the lab's directory (default: this directory)",
  completes: 'directory',
};

const labUp: Command = {
  path: ['lab', 'up'],
  summary: 'start a simulated Talos cluster on loopback addresses',
  details: `The nodes are simulated, but their APIs, certificates and handshakes are real. The
directory gets a secrets.yaml, talosconfig and kubeconfig, so ichor, talosctl and kubectl
work as on any cluster. It must be new or empty, and is emptied when the lab stops.
To stop it, run ichor lab down, press Ctrl-C under --foreground, or delete the directory.

With --controller, the lab also runs ichor controller against a small management API, where
it is the TalosCluster prod in ichor-system. Use DIR/management.kubeconfig with kubectl,
or open the link to the web UI that ichor lab up and ichor lab status print.

A rehearsal (--from) copies the bundle and the machine configs of a cluster directory, and
replaces the cluster endpoint in them. If the directory has no config for each node, Ichor reads
the nodes, their configs and the Talos version from the running cluster. It changes nothing there.`,
  argument: { name: '<DIR>', summary: "the lab's directory", completes: 'directory' },
  options: [
    { flags: '--controller', summary: 'also run the controller and a management API; for rehearsals only' },
    { flags: '--control-planes <number>', summary: 'control planes (default: 3, or as many as --from has)' },
    { flags: '--workers <number>', summary: 'workers (default: 1, or as many as --from has)' },
    {
      flags: '--talos <version>',
      summary: 'version of Talos, 1.9 to 1.15 (default: 1.14, or that of the cluster in --from)',
    },
    {
      flags: '--boot-seconds <seconds>',
      summary:
        'boot time of a node, 0.5 to 120; other delays scale with it (default: 5, or 0.5 with --controller; 13 matches real Talos)',
    },
    {
      flags: '--from <path>',
      summary: 'rehearse on a copy of this cluster directory, or of this secrets.yaml',
      completes: 'directory',
    },
    {
      flags: '--replace-keys',
      summary: 'with --from: replace the real keys, certificates and tokens with new ones (the default)',
    },
    { flags: '--no-replace-keys', summary: 'with --from: keep the real keys, which the lab writes in plain text' },
    {
      flags: '--identity <file>',
      summary: 'with --from: age identity that opens an encrypted secrets.yaml; or ICHOR_PASSPHRASE',
      completes: 'file',
    },
    { flags: '--offline', summary: 'with --from: do not read the running cluster' },
    { flags: '--foreground', summary: 'run in the foreground until Ctrl-C' },
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { labUp: up } = await import('./up.ts');
    return up(invocation);
  },
};

const labStatus: Command = {
  path: ['lab', 'status'],
  summary: 'show the nodes and active faults of a lab',
  argument: { name: '[DIR]', summary: "the lab's directory", completes: 'directory' },
  options: [LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { status } = await import('./ask.ts');
    return status(invocation);
  },
};

const labDown: Command = {
  path: ['lab', 'down'],
  summary: 'stop a lab and delete its files',
  argument: { name: '[DIR]', summary: "the lab's directory", completes: 'directory' },
  options: [LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { down } = await import('./down.ts');
    return down(invocation);
  },
};

const labReboot: Command = {
  path: ['lab', 'reboot'],
  summary: 'reboot a lab node',
  argument: { name: '<MACHINE>', summary: 'the node name' },
  options: [LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { reboot } = await import('./ask.ts');
    return reboot(invocation);
  },
};

const CONFIG_OPTION: OptionSpec = {
  flags: '--config <file>',
  summary: 'the machine config that it boots with',
  completes: 'file',
};

const labAdd: Command = {
  path: ['lab', 'add'],
  summary: 'add a node to a lab',
  details: 'It gets the next free name and address, and by default the config of a running node of its role.',
  argument: { name: '<ROLE>', summary: 'controlplane or worker', words: ['controlplane', 'worker'] },
  options: [CONFIG_OPTION, LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { changeNodes } = await import('./nodes.ts');
    return changeNodes(invocation, 'add');
  },
};

const labReplace: Command = {
  path: ['lab', 'replace'],
  summary: 'destroy a lab node and boot an empty one at its address',
  details: `The old Node stays. So does the old etcd member, unless the new machine has the same name.
By default the new machine gets the last config of the old one. A control plane that etcd
cannot lose must be powered off first; then restore with
talosctl -n ADDRESS bootstrap --recover-from SNAPSHOT.`,
  argument: { name: '<MACHINE>', summary: 'the node name' },
  secondArgument: { name: '[NAME]', summary: 'the hostname of the new machine (default: the same)' },
  options: [CONFIG_OPTION, LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { changeNodes } = await import('./nodes.ts');
    return changeNodes(invocation, 'replace');
  },
};

const labMove: Command = {
  path: ['lab', 'move'],
  summary: 'reboot a lab node with a new address or a new hostname',
  details:
    'Without NAME it gets the next free address. With NAME it keeps its address, and its old Node is left behind.',
  argument: { name: '<MACHINE>', summary: 'the node name' },
  secondArgument: { name: '[NAME]', summary: 'the new hostname' },
  options: [LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { changeNodes } = await import('./nodes.ts');
    return changeNodes(invocation, 'move');
  },
};

const labLogs: Command = {
  path: ['lab', 'logs'],
  summary: 'show the events of one lab node, or of all',
  argument: { name: '[MACHINE]', summary: 'the node name, or "cluster" for cluster-wide events' },
  options: [LAB_DIRECTORY, { flags: '--follow', summary: 'stream new events' }, OUTPUT_OPTION],
  async run(invocation) {
    const { logs } = await import('./logs.ts');
    return logs(invocation);
  },
};

const labBreak: Command = {
  path: ['lab', 'break'],
  summary: 'inject a fault into a lab',
  details: 'ichor lab break --list shows every fault. Clear a fault with ichor lab mend.',
  argument: { name: '[FAULT]', summary: 'a fault from --list', words: FAULT_NAMES },
  secondArgument: { name: '[MACHINE]', summary: 'the node, if the fault applies to one' },
  options: [{ flags: '--list', summary: 'list the faults' }, LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { breakIt } = await import('./ask.ts');
    return breakIt(invocation);
  },
};

const labMend: Command = {
  path: ['lab', 'mend'],
  summary: 'clear all faults, one fault, or one fault on one node',
  argument: { name: '[FAULT]', summary: 'the fault', words: FAULT_NAMES },
  secondArgument: { name: '[MACHINE]', summary: 'the node' },
  options: [LAB_DIRECTORY, OUTPUT_OPTION],
  async run(invocation) {
    const { mend } = await import('./ask.ts');
    return mend(invocation);
  },
};

const labShell: Command = {
  path: ['lab', 'shell'],
  summary: 'open a shell with talosctl, kubectl and ichor set up for the lab',
  argument: { name: '[DIR]', summary: "the lab's directory", completes: 'directory' },
  options: [LAB_DIRECTORY],
  async run(invocation) {
    const { shell } = await import('./shell.ts');
    return shell(invocation);
  },
};

/** The commands of the lab, in the order of the help. */
export const LAB_COMMANDS: readonly Command[] = [
  labUp,
  labStatus,
  labDown,
  labReboot,
  labAdd,
  labReplace,
  labMove,
  labLogs,
  labBreak,
  labMend,
  labShell,
];
