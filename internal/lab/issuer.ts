import { keyFingerprint } from '../../pkg/pki/index.ts';
import type { Issuer } from '../simulator/index.ts';
import { otherInputs } from './other-inputs.ts';
import type { Certificates } from './served.ts';

/** Adapts a lab's certificates for the simulator, so that nodes hold the same certificates that they serve. */
export function createIssuer(certificates: Certificates): Issuer & Required<Pick<Issuer, 'learn'>> {
  const learning = new Map<string, Promise<void>>();
  return {
    pair(ca, { machine, use }) {
      const { certificate, key } = certificates.leaf(machine, use, ca);
      return { certificates: [certificate], keyFingerprint: keyFingerprint(key) };
    },
    otherInputs,
    learn(machine, config) {
      // Process a node's configs one at a time and in order. A failure does not block the next config.
      const before = learning.get(machine.name) ?? Promise.resolve();
      const next = before.catch(() => undefined).then(() => certificates.learn(machine, config));
      learning.set(machine.name, next);
      return next;
    },
  };
}
