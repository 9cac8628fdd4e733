import type { Draft } from '../../rotation/notes.ts';

/** The warning for a plan that reboots nodes, if no reboot of this cluster has been timed yet. */
export const SLOW_BOOT_WARNING: Draft = {
  text: 'The estimates assume that a reboot takes a minute, but a physical server can take ten. Ichor waits up to 20 minutes for each.',
  hint: 'If your machines hang after kexec, use --reboot-mode powercycle.',
  isGeneral: true,
};
