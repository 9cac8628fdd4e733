import { relative } from 'node:path';
import { labFolder } from './lab-directory.ts';
import type { LabErrorKind } from './lab-error.ts';
import type { LogLine } from './logs.ts';
import type { NodeChange } from './nodes.ts';

/** A request on a lab's control socket, sent as one line of JSON. */
export type ControlRequest =
  | NodeChange
  | { readonly do: 'status' }
  | { readonly do: 'down' }
  | { readonly do: 'reboot'; readonly machine: string }
  | { readonly do: 'break'; readonly fault: string; readonly machine?: string }
  | { readonly do: 'mend'; readonly fault?: string; readonly machine?: string }
  | { readonly do: 'logs'; readonly machine?: string; readonly follow?: boolean };

/** A reply, as one line of JSON. `logs` gets many replies, and other requests get one. */
export type ControlReply =
  | { readonly ok: true; readonly value: unknown }
  | { readonly ok: true; readonly line: LogLine }
  | { readonly ok: false; readonly error: ControlError };

/** An error as it is sent over the control socket. */
export interface ControlError {
  readonly kind: LabErrorKind;
  readonly message: string;
  readonly advice: string | undefined;
}

/** Maximum length of a socket path in bytes. Including the final NUL, macOS allows 104 and Linux 108. */
export const LONGEST_SOCKET_PATH = 103;

/** Where the control socket of a lab is; relative to the working directory where that is shorter. */
export function controlPath(directory: string): string {
  const whole = `${labFolder(directory)}/control.sock`;
  const short = relative(process.cwd(), whole);
  return Buffer.byteLength(short) < Buffer.byteLength(whole) ? short : whole;
}
