import type { Fingerprint } from '../../../../pkg/pki/index.ts';
import type { Checker } from '../run.ts';

/**
 * Checks invariant S2: service-account tokens outlive a rotation, so every running API server must accept every key
 * that signed one.
 */
export function tokensAccepted(): Checker {
  const signers = new Set<Fingerprint>();
  return {
    property: 'S2 service-account tokens',
    check({ world }) {
      for (const { name, plane } of world.planes()) {
        const keys = plane?.apiServer.isRunning === true ? plane.apiServer.tokenKeys : undefined;
        if (keys === undefined) continue;
        signers.add(keys.issuer);
        for (const signer of signers) {
          if (signer !== keys.issuer && !keys.accepted.includes(signer))
            return `the API server of ${name} refuses tokens that are still in use`;
        }
      }
      return undefined;
    },
  };
}
