import { isListening } from '../../../../internal/simulator/api-server-health.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import { prints } from '../../../../internal/simulator/material.ts';
import { servingIssuer } from '../../../../internal/simulator/transitions.ts';
import type { Checker, Moment } from '../run.ts';

/**
 * Checks invariant S1: at every instant, each party that must verify a certificate would accept its issuer on a new
 * connection.
 */
export function trustOverlap(): Checker {
  const extension = createExtensionServer();
  return {
    property: 'S1 trust overlap',
    check(moment) {
      const { world } = moment;
      const up = world.machines().filter((machine) => machine.isUp);
      for (const shown of up) {
        for (const verifier of up) {
          const why = talosTrust(shown, verifier) ?? kubernetesTrust(moment, shown, verifier);
          if (why !== undefined) return why;
        }
      }
      return extension(moment);
    },
  };
}

function talosTrust(shown: SimMachine, verifier: SimMachine): string | undefined {
  if (prints(verifier.api.accepted).includes(shown.api.issuer)) return undefined;
  return `apid of ${verifier.name} does not accept the CA of what apid of ${shown.name} shows`;
}

function kubernetesTrust({ world }: Moment, shown: SimMachine, verifier: SimMachine): string | undefined {
  if (shown.plane === undefined || !isListening(world, shown) || !verifier.kubelet.isRunning) return undefined;
  if (verifier.kubelet.trust.includes(servingIssuer(shown))) return undefined;
  return `the kubelet of ${verifier.name} does not accept what the API server of ${shown.name} serves`;
}

/** How much shorter than the settle time the interval is at which a simulated extension API server reloads its CAs. */
const REREAD_MARGIN_MS = 5_000;

function createExtensionServer(): (moment: Moment) => string | undefined {
  let trusted: readonly string[] = [];
  let readAt = Number.NEGATIVE_INFINITY;
  return ({ world, scenario }) => {
    const settleMs = scenario.settings?.aggregatorSettleMs ?? 120_000;
    const map = world.kubernetes.authentication;
    if (map !== undefined && world.clock.monotonic() - readAt >= settleMs - REREAD_MARGIN_MS) {
      trusted = prints(map.requestheader);
      readAt = world.clock.monotonic();
    }
    for (const machine of world.planes()) {
      const issuer = machine.taken.aggregator?.issuing.fingerprint;
      if (issuer === undefined || !isListening(world, machine) || trusted.includes(issuer)) continue;
      return `an extension API server that read its trust less than ${settleMs / 1_000} s ago does not accept the front proxy of ${machine.name}`;
    }
    return undefined;
  };
}
