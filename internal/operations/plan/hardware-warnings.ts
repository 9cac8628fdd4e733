import type { Draft } from '../../rotation/notes.ts';

/** For a plan with reboots whose duration was never measured on this cluster. */
export const SLOW_BOOT_WARNING: Draft = [
  'The estimates assume that a reboot takes a minute, but a physical server can take ten. Ichor waits up to 20 minutes for each.',
  'If your machines hang after kexec, use --reboot-mode powercycle.',
];
