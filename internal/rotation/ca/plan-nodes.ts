import { anyTarget, type Context, isKnown, type KnownMachine, workers } from '../context.ts';
import { someNames } from '../names.ts';
import { type Note, notes, type Rank } from '../notes.ts';

/** Limits of particular Talos versions that the operator has to act on. */
export function nodeNotes(context: Context): Note[] {
  const frozen = anyTarget(context, (target) => target.restartsKubelet)
    ? workers(context).filter(isKnown).filter(keepsDeadClient)
    : [];
  const hidden = context.observation.machines.filter(isKnown).filter(({ talos }) => talos.value.hidesState);
  return [
    ...about(
      'check',
      frozen,
      'Before Talos 1.12.7, a worker stops learning control plane addresses from Kubernetes after this rotation. Reboot these workers afterwards, and before you replace a control plane',
    ),
    ...about(
      'background',
      hidden,
      'Ichor cannot read the STATE partition, so it verifies that a config was accepted but not that it reached the disk. A node with a failing disk would boot with the old CAs. Check talosctl -n ADDRESS dmesg for write errors on',
    ),
  ];
}

function keepsDeadClient({ talos }: KnownMachine): boolean {
  const [major = 0, minor = 0, patch = 0] = talos.value.version.match(/\d+/g)?.map(Number) ?? [];
  return major === 1 && (minor < 12 || (minor === 12 && patch < 7));
}

function about(rank: Rank, machines: readonly KnownMachine[], text: string): Note[] {
  return notes(rank, machines.length > 0 && `${text}: ${someNames(machines.map(({ name }) => name))}.`);
}
