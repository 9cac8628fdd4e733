import { writeConfiguration } from '../../../../internal/simulator/configuration.ts';
import { type SimMachine, viewOf } from '../../../../internal/simulator/machine.ts';
import { hasAddedName, withoutAddedName } from '../../ports/hand-edits.ts';
import { withThirdCa } from '../../ports/third-ca.ts';
import { withoutKeyRotation } from '../manual-key-rotation.ts';
import { BLIND_MS } from '../outcomes/scene.ts';
import type { Checker } from '../run.ts';

/**
 * Checks invariant S7: a config that Ichor sends differs only in its secrets from one that the node had in the last few
 * seconds.
 */
export function foreignBytesSent(): Checker {
  /** When each node was last seen with each config. */
  const seen = new Map<SimMachine, Map<string, number>>();
  const latest = new Map<SimMachine, string>();
  return {
    property: 'S7 foreign bytes are sent back',
    check({ world }) {
      for (const machine of world.machines()) {
        const configs = seen.get(machine) ?? new Map<string, number>();
        for (const config of [latest.get(machine) ?? machine.config, machine.config])
          configs.set(config, world.clock.monotonic());
        seen.set(machine, configs);
        latest.set(machine, machine.config);
      }
      return undefined;
    },
    sends({ world }, { machine, config }) {
      if (config === undefined) return undefined;
      const isKept = [...(seen.get(machine) ?? [])].some(
        ([had, at]) => world.clock.monotonic() - at < BLIND_MS && readSkeleton(had) === readSkeleton(config),
      );
      return isKept ? undefined : `the config for ${machine.name} changes a line that is not ours`;
    },
  };
}

/**
 * Checks invariant S7: Ichor changes only the secrets in a config, and the final config is byte for byte what the new
 * bundle renders.
 */
export function foreignBytes(): Checker {
  const seen = new Map<string, string>();
  return {
    property: 'S7 foreign bytes',
    check({ world }) {
      for (const machine of world.machines()) {
        if (seen.get(machine.name) === machine.config) continue;
        const isFirst = !seen.has(machine.name);
        const before = seen.get(machine.name) ?? '';
        seen.set(machine.name, machine.config);
        if (isFirst) continue;
        if (hasAddedName(before) && !hasAddedName(machine.config))
          return `a name that somebody added to the certificates of ${machine.name} was taken away`;
        if (skeleton(withoutKeyRotation(world, before)) !== skeleton(withoutKeyRotation(world, machine.config)))
          return `a line of ${machine.name} that is not ours was changed`;
      }
      return undefined;
    },
    end({ world, store, operation, scenario }) {
      if (operation?.status.stage !== 'Done') return undefined;
      for (const { name, role, config, born } of world.machines()) {
        const shape = scenario.shape ?? 'typed';
        const hostname = /^\s*hostname: (\S+)/m.exec(config)?.[1] ?? name;
        const { bundle } = store.document;
        const { apiServerPort } = viewOf(born, name);
        const generated = writeConfiguration({
          role,
          shape,
          bundle,
          hostname,
          apiServerPort,
          virtualIp: scenario.virtualIp,
          serverTlsBootstrap: scenario.serverTlsBootstrap,
          ...(scenario.endpoint !== undefined && { endpoint: scenario.endpoint }),
        });
        const wanted = scenario.thirdCa ? withThirdCa(generated) : generated;
        if (withoutKeyRotation(world, withoutAddedName(config)).replace(COMMENT, '') !== wanted) {
          return `the configuration of ${name} is not what the new bundle renders`;
        }
      }
      return undefined;
    },
  };
}

/** The comment that a simulated user adds to a config, or removes from it. */
const COMMENT = '# somebody was here\n';

const OURS =
  /^\s*(-\s*)?(crt|key|cert|privateKey|acceptedCAs)\b.*$|^\s*- \|.*$|^\s*-----.*$|^\s*[A-Za-z0-9+/=]{40,}$|^\s*[A-Za-z0-9+/=]{1,64}==?$/;

/** The lines of a config that no rotation may change. They are cached, because runs share the same few configs. */
function skeleton(config: string): string {
  const known = skeletons.get(config) ?? readSkeleton(withoutAddedName(config).replace(COMMENT, ''));
  if (skeletons.size >= KEPT) skeletons.clear();
  skeletons.set(config, known);
  return known;
}

const KEPT = 1_000;
const skeletons = new Map<string, string>();

function readSkeleton(config: string): string {
  const lines = config.split('\n');
  let isInPem = false;
  return lines
    .filter((line) => {
      if (line.includes('-----BEGIN')) isInPem = true;
      const isPem = isInPem;
      if (line.includes('-----END')) isInPem = false;
      return !isPem && !OURS.test(line);
    })
    .join('\n');
}
