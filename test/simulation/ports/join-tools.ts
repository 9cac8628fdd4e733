import { hash } from 'node:crypto';
import { JOIN_TOOLS, type JoinTools } from '../../../internal/engine/join/tools.ts';
import { once } from '../../../internal/simulator/kube/shared.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { joinFingerprints, newJoinSecrets } from '../../../pkg/pki/index.ts';
import { rendered } from './key-tools.ts';

const valuesMade = new WeakMap<World, number>();
const readConfig = once((config) => JOIN_TOOLS.readConfig(config, 'a simulated configuration'));

/**
 * Creates the join secret helpers for a simulated cluster. Every cluster gets the same sequence of new secrets, so runs
 * are reproducible and each config is parsed and rendered once.
 */
export function joinToolsOf(world: World): JoinTools {
  function random(): Buffer {
    const count = valuesMade.get(world) ?? 0;
    valuesMade.set(world, count + 1);
    return hash('sha256', `join secret ${count}`, 'buffer');
  }
  return {
    newSecrets: (targets) => newJoinSecrets(targets, random),
    readConfig,
    render: (config, secrets, where) =>
      rendered(config, JSON.stringify(joinFingerprints(secrets)), () => JOIN_TOOLS.render(config, secrets, where)),
  };
}
