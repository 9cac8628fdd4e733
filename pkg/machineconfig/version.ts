import { MachineConfigError } from './error.ts';
import { talosHas } from './talos-versions.ts';

/** The parts of a Talos version that determine what a node supports. */
export interface TalosVersion {
  readonly major: number;
  readonly minor: number;
  /** As it was given, for messages. */
  readonly text: string;
}

/**
 * Reads `v1.14.1`, `1.13`, `v1.15.0-alpha.0` and the like.
 *
 * @param where the machine or file, for the error.
 * @throws {MachineConfigError} `bad-change` for anything else.
 */
export function parseTalosVersion(text: string, where?: string): TalosVersion {
  const match = /^v?(\d+)\.(\d+)(?:[.+-].*)?$/.exec(text);
  if (match === null) {
    throw new MachineConfigError('bad-change', `"${text}" is not a Talos version; expected one like v1.14.1`, {
      where,
    });
  }
  return { major: Number(match[1]), minor: Number(match[2]), text };
}

/**
 * Whether the node supports the typed Kubernetes documents, which allow accepted lists for the aggregator CA and for
 * service-account keys, and more than one encryption key. Talos before 1.14 refuses these kinds as "not registered".
 */
export function knowsTypedDocuments({ text }: TalosVersion): boolean {
  return talosHas(text, 'kubernetesDocuments');
}
