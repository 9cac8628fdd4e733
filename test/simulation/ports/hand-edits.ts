import type { SimMachine } from '../../../internal/simulator/machine.ts';
import { storeConfiguration } from '../../../internal/simulator/transitions.ts';
import type { World } from '../../../internal/simulator/world.ts';

/** Formats of a PEM certificate that Go parses as the same certificate. */
export const BUNDLE_TEXTS = ['twice', 'crlf', 'no-final-newline', 'trailing-text'] as const;

/** One of {@link BUNDLE_TEXTS}. */
export type BundleText = (typeof BUNDLE_TEXTS)[number];

const WRITERS: Readonly<Record<BundleText, (pem: string) => string>> = {
  twice: (pem) => pem + pem,
  crlf: (pem) => pem.replaceAll('\n', '\r\n'),
  'no-final-newline': (pem) => pem.trimEnd(),
  'trailing-text': (pem) => `${pem}copied from the vault\n`,
};

/** Someone reformats `cluster.etcd.ca.crt` on every control plane. */
export function rewriteEtcdBundle(world: World, text: BundleText): void {
  for (const machine of world.planes()) {
    const config = machine.config.replace(/(?<=etcd:\s+ca:\s+crt: )\S+/, (crt) => btoa(WRITERS[text](atob(crt))));
    storeConfiguration(world, machine, config, { staged: false });
  }
}

const NO_NAMES = 'certSANs: []';
const ONE_NAME = 'certSANs: [vip.simulated]';

/** Someone adds a certificate SAN to the config of a running node. */
export function addName(world: World, machine: SimMachine): void {
  if (machine.isUp) storeConfiguration(world, machine, machine.config.replace(NO_NAMES, ONE_NAME), { staged: false });
}

/** Whether a configuration holds the name of {@link addName}. */
export function hasAddedName(config: string): boolean {
  return config.includes(ONE_NAME);
}

/** A configuration as it would be without {@link addName}. */
export function withoutAddedName(config: string): string {
  return config.replace(ONE_NAME, NO_NAMES);
}
