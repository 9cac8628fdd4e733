import type { Guests } from '../../../pkg/machineconfig/guests.ts';
import { type Context, isKnown, type KnownMachine } from '../context.ts';
import { someNames } from '../names.ts';
import { type Note, notes } from '../notes.ts';
import { rebootedNodes } from './losses.ts';

/** How long Talos's shutdown waits for its virtual machines, and then for its containers. */
const STOP_SECONDS = { virtualMachines: 600, containers: 300 } as const;

/** How much longer a node's shutdown may take for its guests. */
export function guestSeconds({ talos }: KnownMachine): number {
  const { virtualMachines = [], containers = [] } = talos.value.guests ?? {};
  return (virtualMachines.length && STOP_SECONDS.virtualMachines) + (containers.length && STOP_SECONDS.containers);
}

/** Names what the planned reboots end outside Kubernetes, where no drain moves it. */
export function guestNotes(context: Context): Note[] {
  const rebooted = rebootedNodes(context);
  const nodes = context.observation.machines.filter(isKnown).filter(({ name }) => rebooted.includes(name));
  const names = (kind: keyof Guests): string =>
    someNames(nodes.flatMap(({ name, talos }) => talos.value.guests?.[kind].map((each) => `${each} on ${name}`) ?? []));
  const [machines, containers, volumes] = [names('virtualMachines'), names('containers'), names('tmpfsVolumes')];
  const minutes = Math.max(0, ...nodes.map(guestSeconds)) / 60;
  return [
    ...notes('risk', volumes && `A reboot empties these tmpfs volumes: ${volumes}.`),
    ...notes(
      'interruption',
      machines && `A reboot stops these virtual machines of Talos: ${machines}.`,
      containers && `A reboot stops these containers of Talos: ${containers}.`,
      minutes > 0 && `Stopping them can add up to ${minutes} minutes to a reboot, which is not in the estimate.`,
    ),
  ];
}
