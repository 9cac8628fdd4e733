/**
 * Why a machine configuration was refused.
 *
 * - Problems with the text: `not-utf8`, `not-yaml`, `too-large`, `nesting`, `aliases`, `duplicate-key`,
 *   `duplicate-document`, `not-a-machine-configuration`.
 * - Problems with one field: `bad-value`, `indirect-value` (an alias, a merge key or a tag instead of a certificate or
 *   key), `missing-value`.
 * - Problems with the config as a whole: `two-homes` (one field in both shapes), `half-migrated` (a combination that
 *   breaks Talos or Kubernetes), `worker-holds-key`, `trusts-nothing`.
 * - Problems with the requested change: `foreign-edit` (the fields match no stage of the change), `needs-newer-talos`,
 *   `bad-change`.
 */
export type MachineConfigErrorKind =
  | 'not-utf8'
  | 'not-yaml'
  | 'too-large'
  | 'nesting'
  | 'aliases'
  | 'duplicate-key'
  | 'duplicate-document'
  | 'not-a-machine-configuration'
  | 'bad-value'
  | 'indirect-value'
  | 'missing-value'
  | 'two-homes'
  | 'half-migrated'
  | 'worker-holds-key'
  | 'trusts-nothing'
  | 'foreign-edit'
  | 'needs-newer-talos'
  | 'bad-change';

/** A location in a machine config. */
export interface Place {
  /** The machine or file, as the caller named it. */
  readonly where?: string | undefined;
  /** The line number, counted from 1. */
  readonly line?: number | undefined;
  /** The path of the field, such as `machine.ca.crt` or `KubeAPIServerCAConfig.acceptedCAs[1]`. */
  readonly field?: string | undefined;
}

/** A machine configuration that cannot be read or may not be rendered; never holds key bytes. */
export class MachineConfigError extends Error {
  readonly kind: MachineConfigErrorKind;
  readonly where: string | undefined;
  readonly line: number | undefined;
  readonly field: string | undefined;

  constructor(kind: MachineConfigErrorKind, message: string, place: Place & { readonly cause?: unknown } = {}) {
    const line = place.line === undefined ? undefined : `line ${place.line}`;
    const parts = [place.where ?? 'machine configuration', line, place.field].filter((part) => part !== undefined);
    super(`${parts.join(', ')}: ${message}`, place.cause === undefined ? undefined : { cause: place.cause });
    this.name = 'MachineConfigError';
    this.kind = kind;
    this.where = place.where;
    this.line = place.line;
    this.field = place.field;
  }
}
