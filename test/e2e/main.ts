import { CA_TARGETS, isCaTarget } from '../../api/v1alpha1/index.ts';
import { takingDown } from '../support/leaving.ts';
import { countOption, readOptions } from '../support/options.ts';
import { unmetNeeds } from '../support/real.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { ensureTools } from '../tools/tools.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { rotateWithController } from './controller-rotation.ts';
import { observeRotation } from './observed-rotation.ts';
import { selfHostingCluster } from './self-hosted.ts';
import { summaryOf } from './summary.ts';

const USAGE = `usage: npm run rotate:real -- [--control-planes 3] [--workers 1] [--ca all|talos,kubernetes,...] [--contract v1.14] [--controller]

Brings up a cluster of real Talos machines on this host, rotates its certificate
authorities with traffic running, proves the end and prints what happened.
With --controller, the Helm chart is installed in that cluster and rotates all
four CAs, while the active pod is killed twice.
Needs Linux, root and Go; --controller also needs helm and nft (.ci/install).
`;

const { values } = readOptions(USAGE, {
  options: {
    'control-planes': { type: 'string', default: '3' },
    workers: { type: 'string', default: '1' },
    ca: { type: 'string', default: 'all' },
    contract: { type: 'string', default: 'v1.14' },
    controller: { type: 'boolean', default: false },
  },
});

process.exitCode = await main();

async function main(): Promise<number> {
  const size = readSize();
  if (typeof size === 'string') return refuse(size);
  await ensureTools(RIG_TOOLS);
  const unmet = unmetNeeds({ linux: true, root: true, programs: values.controller ? ['helm', 'nft'] : [] });
  if (unmet.length > 0) {
    process.stderr.write(`${unmet.join('\n')}\n`);
    return 1;
  }
  return await takingDown(async ({ keep, signal }) => {
    const contract = values.contract as `v1.${number}`;
    if (values.controller) return await rotateFromInside(await keep(selfHostingCluster({ ...size, signal })));
    return await rotate(await keep(talosCluster({ ...size, contract, signal })));
  });
}

async function rotate(cluster: TalosCluster): Promise<number> {
  await using directory = await operatorDirectory(cluster);
  const boots = cluster.machines.map((machine) => machine.boots());
  let printed = 0;
  const rotation = await observeRotation({
    cluster,
    directory: directory.path,
    args: values.ca === 'all' ? ['--all'] : ['--ca', values.ca],
    onOutput(text) {
      process.stdout.write(text.slice(printed));
      printed = text.length;
    },
  });
  process.stdout.write(rotation.output.slice(printed));
  await directory.handBack();
  if (rotation.exitCode === 0) await cluster.healthy();
  const reboots = cluster.machines.map(
    (machine, index) => [machine.name, machine.boots() - (boots[index] ?? 0)] as const,
  );
  process.stdout.write(summaryOf(rotation, reboots));
  return rotation.exitCode;
}

async function rotateFromInside(cluster: TalosCluster): Promise<number> {
  const { traffic, wallMs, killedBeforeReboot, killedDuringReboot } = await rotateWithController(cluster);
  await cluster.healthy();
  process.stdout.write(`
Rotation: complete after ${Math.round(wallMs / 1000)} s
Active pod killed before a reboot: ${killedBeforeReboot}; during a reboot: ${killedDuringReboot !== undefined}
Requests: ${traffic.requests}, failed ${traffic.failed}, retried ${traffic.retried}, lost writes ${traffic.lostWrites}
`);
  return 0;
}

/** Validates the options, and returns the number of nodes or an error message. */
function readSize() {
  if (values.controller && (values.ca !== 'all' || values.contract !== 'v1.14'))
    return '--controller cannot be combined with --ca or --contract';
  if (values.ca !== 'all' && !values.ca.split(',').every(isCaTarget)) {
    return `--ca is ${JSON.stringify(values.ca)}; expected all, or names out of ${CA_TARGETS.join(', ')}`;
  }
  if (!/^v1\.\d+$/.test(values.contract)) return `--contract is ${JSON.stringify(values.contract)}; expected v1.14`;
  try {
    return {
      controlPlanes: countOption('control-planes', values['control-planes'], [1, 5]),
      workers: countOption('workers', values.workers, [0, 3]),
    };
  } catch (error) {
    return (error as Error).message;
  }
}

function refuse(message: string): number {
  process.stderr.write(`${message}\n\n${USAGE}`);
  return 2;
}
