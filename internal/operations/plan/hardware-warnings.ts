import { parseTalosVersion } from '../../../pkg/machineconfig/index.ts';
import { isKnown } from '../../rotation/context.ts';
import { someNames } from '../../rotation/names.ts';
import type { Draft } from '../../rotation/notes.ts';
import type { MachineObservation } from '../../rotation/observation.ts';

/** The newest Talos release that the real-component tests run. */
export const NEWEST_TESTED_TALOS = { major: 1, minor: 14 } as const;

/** Warns about nodes that run a newer minor version of Talos than any that was tested. */
export function untestedTalosWarnings(machines: readonly MachineObservation[]): string[] {
  const newer = machines.filter(isKnown).filter(({ talos }) => isUntested(talos.value.version));
  if (newer.length === 0) return [];
  const { major, minor } = NEWEST_TESTED_TALOS;
  const names = someNames(newer.map(({ name, talos }) => `${name} (${talos.value.version})`));
  return [
    `Ichor has been tested with Talos up to ${major}.${minor}, and these nodes run a newer version: ${names}. Upgrade Ichor, or rotate a test cluster first.`,
  ];
}

function isUntested(version: string): boolean {
  if (!/^v?\d+\.\d+([.+-]|$)/.test(version)) return true;
  const { major, minor } = parseTalosVersion(version);
  return (major - NEWEST_TESTED_TALOS.major || minor - NEWEST_TESTED_TALOS.minor) > 0;
}

/** For a plan with reboots whose duration was never measured on this cluster. */
export const SLOW_BOOT_WARNING: Draft = [
  'The estimates assume that a reboot takes a minute, but a physical server can take ten. Ichor waits up to 20 minutes for each.',
  'If your machines hang after kexec, use --reboot-mode powercycle.',
];
