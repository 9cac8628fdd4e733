import type { ControllerStatus, FaultInForce, LabStatus, MachineStatus } from '../../../lab/index.ts';
import { textTable } from '../../text-table.ts';

/** Formats a lab's status as text. */
export function statusText(status: LabStatus): string {
  const { directory, pid, endpoint, proxyUrl, machines, etcdAlarms, faults, memoryBytes, controller } = status;
  return [
    `lab in ${directory} (process ${pid}, ${Math.round(memoryBytes / 1024 / 1024)} MiB), Kubernetes at ${endpoint}`,
    ...(proxyUrl === undefined
      ? []
      : [`behind its own proxy at ${proxyUrl}, which its talosconfig and kubeconfig use`]),
    ...(controller === undefined ? [] : controllerLines(controller)),
    '',
    textTable([
      ['NAME', 'ROLE', 'ADDRESS', 'TALOS', 'STATE', 'REBOOTS', 'NODE', 'ETCD', 'API'],
      ...machines.map(rowOf),
    ]),
    ...(etcdAlarms.length === 0 ? [] : ['', `etcd alarms: ${etcdAlarms.join(', ')}`]),
    ...(faults.length === 0 ? [] : ['', 'injected faults:', ...faults.map((each) => `  ${faultText(each)}`)]),
  ].join('\n');
}

function controllerLines({ pid, log, ui, metrics }: ControllerStatus): string[] {
  return [
    `controller (${pid === undefined ? 'restarting' : `process ${pid}`}), log in ${log}`,
    `  web UI   ${ui}`,
    `  metrics  ${metrics}`,
  ];
}

function rowOf(machine: MachineStatus): string[] {
  const { name, role, address, talosVersion, state, reboots, node, schedulable, etcd } = machine;
  return [
    name,
    role,
    address,
    talosVersion,
    state,
    String(reboots),
    schedulable ? node : `${node},cordoned`,
    etcd ?? '-',
    apiServerText(machine),
  ];
}

/** Shows the port only if it is not the default. */
function apiServerText({ apiServer, apiServerPort }: MachineStatus): string {
  if (apiServer === undefined) return '-';
  return apiServerPort === 6443 ? apiServer : `${apiServer} on ${apiServerPort}`;
}

/** Formats an active fault. */
export function faultText({ fault, machine, since }: FaultInForce): string {
  return `${fault}${machine === undefined ? '' : ` on ${machine}`} since ${since}`;
}
