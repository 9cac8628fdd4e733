import { isAtLeast, JOIN_TARGETS, targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import { hasBootstrapSecret } from '../../../../internal/simulator/bootstrap-tokens.ts';
import { type Check, lasting } from './scene.ts';
import { heldBy, inBundle } from './secrets.ts';

/** Ichor never gives a node an old join secret back, even in an abort. After a leak, that holds for every secret. */
export function oldSecretsStayOut(): Check {
  return {
    property: 'O2 no old secret is made valid again',
    sends({ before, latest }, { machine, config }) {
      if (config === undefined) return undefined;
      const target = targetsOfOperation(latest)
        .filter((each) => latest.spec.rotation?.compromised || JOIN_TARGETS.some((join) => join === each))
        .find((each) => {
          const accepts = (text: string): boolean => heldBy(text)[each].accepts.includes(inBundle(before, each));
          return accepts(config) && !accepts(machine.config);
        });
      return target && `${machine.name} was sent the old ${target} secret again`;
    },
  };
}

/** The old bootstrap token obtains certificates, so Ichor enters no stage from Issuing on while that token works. */
export function tokenRevoked(): Check {
  const filter = lasting();
  let stage = 'Pending';
  let objection: string | undefined;
  return {
    property: 'O2 the old bootstrap token is revoked',
    check({ world, before, latest }) {
      if (!targetsOfOperation(latest).includes('bootstrap-token')) return undefined;
      const isValid = hasBootstrapSecret(world, inBundle(before, 'bootstrap-token'));
      objection = filter(world, isValid ? 'the old bootstrap token works' : undefined);
      return undefined;
    },
    wrote({ latest: { status } }) {
      const isEntered = status.stage !== stage && isAtLeast(status.stage, 'Issuing');
      stage = status.stage;
      return isEntered && objection !== undefined ? `${stage} was entered while ${objection}` : undefined;
    },
  };
}
