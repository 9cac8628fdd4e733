import {
  DEFAULT_CA_TARGETS,
  isCaTarget,
  KEY_TARGETS,
  type KeyRotationSpec,
  keyTargetsOf,
  type OperationSpec,
  type RotationSpec,
  type Target,
  withRotationDefaults,
} from '../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { DEFAULT_SETTINGS, type Settings } from '../rotation/context.ts';
import type { SpecChange } from './operations.ts';

/**
 * The rotate command that was used. It decides the default targets, the stored type and the shape of the JSON, but not
 * how the rotation runs.
 */
export type RotateCommand = 'rotate' | 'rotate-ca' | 'rotate-key';

/** The rotation that a user asked for, from the CLI or the API. */
export interface RotationRequest {
  readonly command: RotateCommand;
  /**
   * The secrets to rotate, in the order of `TARGETS`. If absent, the command's defaults apply, or the targets of the
   * rotation in progress.
   */
  readonly targets?: readonly Target[] | undefined;
  /** The fields that the user set. A resumed operation takes these and keeps the rest. */
  readonly given?: SpecChange;
  readonly keys?: KeyRotationSpec;
  readonly rotation?: Pick<RotationSpec, 'compromised' | 'meshInterruptions' | 'to'>;
  /** The bundle that `rotation.to` names. */
  readonly source?: SecretsBundle;
  /** When resuming after a leak: nodes that may also receive the new secrets. */
  readonly approveNodes?: readonly string[] | undefined;
  /** The shortened settle time of a rehearsal. */
  readonly settleMs?: number | undefined;
}

/** The spec of a new operation, with defaults for everything that the user left out. */
export function specOf({ command, targets, given, keys = {}, rotation }: RotationRequest): OperationSpec {
  const common = { paused: false, previousBundle: 'Archive', ...given } as const;
  switch (command) {
    case 'rotate-ca':
      return {
        type: 'CARotation',
        caRotation: { targets: (targets ?? DEFAULT_CA_TARGETS).filter(isCaTarget) },
        ...common,
      };
    case 'rotate-key': {
      const chosen = keyTargetsOf({ targets: targets && KEY_TARGETS.filter((key) => targets.includes(key)) });
      return { type: 'KeyRotation', ...common, keyRotation: { ...keys, targets: [...chosen] } };
    }
    case 'rotate':
      return withRotationDefaults({
        type: 'Rotation',
        ...common,
        ...(Object.keys(keys).length > 0 && { keyRotation: keys }),
        rotation: { ...(targets && { targets: [...targets] }), ...rotation },
      });
  }
}

/** The engine's settings for a request. */
export function settingsOf({ settleMs }: Pick<RotationRequest, 'settleMs'>): Settings {
  if (settleMs === undefined) return DEFAULT_SETTINGS;
  return {
    ...DEFAULT_SETTINGS,
    aggregatorSettleMs: settleMs,
    authenticationWatchMs: settleMs,
    tokenWaitLimitMs: settleMs,
  };
}
