import { prints } from '../../../../internal/simulator/material.ts';
import type { Check } from './scene.ts';

/** A config holds keys, so it goes only to the intended machine, behind a certificate of the old or the new Talos CA. */
export function authenticatedPeer(): Check {
  return {
    property: 'O2 a config goes only to its node',
    sends({ world }, { machine, config, intended, trust }) {
      if (config === undefined) return undefined;
      // A machine with a new hostname is known by the Node that it left behind.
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
