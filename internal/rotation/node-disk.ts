/**
 * The digest used for a saved config that cannot be read and may differ from the running one. No real digest equals it.
 */
export const UNKNOWN_DIGEST = 'unknown';

/** What a node says about the config on its STATE partition. */
export interface SavedConfigReading {
  /**
   * SHA-256 of the config that the next boot starts with, or `UNKNOWN_DIGEST`. Absent if the node hides it and has run
   * no other config since its boot.
   */
  readonly keptDigest?: string;
  /** The STATE partition cannot be read, so `keptDigest` shows what Talos means to write, not what it wrote. */
  readonly hidesState?: true;
  /** The running config was applied permanently, but is not on the disk yet. */
  readonly isSaving?: true;
  /** What is wrong with the STATE volume, for example `is missing`. */
  readonly stateProblem?: string;
}

/** What would keep a node from coming back unchanged after a reboot. */
export interface RebootRisks {
  /** The installer image that the next boot would run. */
  readonly stagedUpgrade?: string | undefined;
  /** Why no time server answers, on a node whose boot would wait for one for ever. */
  readonly timeProblem?: string | undefined;
}

/** Why an apply would destroy a staged config or make a trial permanent; `undefined` if it would not. */
export function unsavedConfig(
  node: string,
  { configDigest, keptDigest = configDigest }: SavedConfigReading & { readonly configDigest: string },
): string | undefined {
  if (keptDigest === configDigest) return undefined;
  return keptDigest === UNKNOWN_DIGEST
    ? `${node} may be running a trial config: it has had one (--mode try) since its last boot, and Talos does not show whether it was rolled back. After the trial, apply the config that you want with talosctl -n ADDRESS apply-config --file FILE, even if it is unchanged`
    : `${node} has a staged or trial config: its saved config differs from the running one`;
}
