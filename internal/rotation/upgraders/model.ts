/** A controller that upgrades and reboots nodes by itself. */
export interface UpgraderReading {
  readonly name: 'tuppr' | 'system-upgrade-controller';
  /** What it is working on now. */
  readonly active: readonly string[];
  /** The unfinished Jobs among `active`, except any that has stalled. */
  readonly jobs: readonly string[];
  readonly isSuspended: boolean;
}
