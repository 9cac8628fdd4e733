import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { short } from '../ca/targets/descriptor.ts';
import type { Context } from '../context.ts';
import { firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Once nodes may have the new CAs, the rotation record must exist and hold the CAs that the status names. */
export function recordIsKept(context: Context): Blocker | undefined {
  if (!isAtLeast(context.stage, 'Accepting')) return undefined;
  const { material } = context.observation.store;
  if (material === undefined)
    return {
      reason: 'RecordLost',
      message: `the rotation record with the new CAs is missing in stage ${context.stage}`,
    };
  return firstAnswer(context.status.certificates, ({ name, new: expected }) => {
    const found = material[name]?.new.fingerprint;
    const message = `the rotation record holds ${short(found)} for ${name}; expected ${shortFingerprint(expected)}, which this rotation began with`;
    return found === expected ? undefined : { reason: 'RecordLost', message };
  });
}
