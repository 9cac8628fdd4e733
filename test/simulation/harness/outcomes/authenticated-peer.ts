import { prints } from '../../../../internal/simulator/material.ts';
import type { Check } from './scene.ts';

/**
 * Checks that a config, which holds keys, goes only to the intended node, authenticated by the old or the new Talos CA.
 */
export function authenticatedPeer(): Check {
  return {
    property: 'O2 a config goes only to its node',
    sends({ world }, { machine, config, intended, trust }) {
      if (config === undefined) return undefined;
      // After a hostname change, Ichor still knows the machine by the name of its old Node.
      if (intended !== machine.name && world.strayNodes.get(intended)?.address !== machine.address)
        return `the config of ${intended} was sent to ${machine.name}`;
      const known = [0, 1].map((generation) => world.mint.ca('talos', generation).certificate.fingerprint);
      const stranger = [machine.api.issuer, ...prints(trust)].find((ca) => !known.includes(ca));
      return (
        stranger && `the config of ${intended} would go to any holder of a certificate by ${stranger.slice(0, 12)}`
      );
    },
  };
}
