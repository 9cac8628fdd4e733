import { KEY_TARGETS, type KeyRotationSpec } from '../../api/v1alpha1/index.ts';
import { BRISK } from '../../internal/simulator/index.ts';
import type { Scenario } from './harness/index.ts';
import { plain } from './scenarios.ts';

/** A key rotation without faults and with short waits. Both keys unless the spec says otherwise. */
export function keyRotation(topology: string, spec: KeyRotationSpec = { targets: [...KEY_TARGETS] }): Scenario {
  return {
    ...plain(topology, []),
    spec: { type: 'KeyRotation', keyRotation: spec },
    timing: BRISK,
    settings: { tokenWaitLimitMs: 5_000 },
  };
}
