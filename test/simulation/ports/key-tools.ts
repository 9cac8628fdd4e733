import { hash } from 'node:crypto';
import { KEY_TOOLS, type KeyTools } from '../../../internal/engine/keys/tools.ts';
import { once } from '../../../internal/simulator/kube/shared.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { layoutDigest } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, type ServiceAccountKey } from '../../../pkg/pki/index.ts';

const keysMade = new WeakMap<World, number>();
const signers: Promise<ServiceAccountKey>[] = [];
const readConfig = once((config) => KEY_TOOLS.readConfig(config, 'a simulated configuration'));
const renderingsOf = once(() => new Map<string, string>());

/**
 * Creates the key helpers for a simulated cluster. Every cluster gets the same sequence of new keys, so runs are
 * reproducible and each config is parsed and rendered once.
 */
export function keyToolsOf(world: World<Mint>): KeyTools {
  function next(): number {
    const count = keysMade.get(world) ?? 0;
    keysMade.set(world, count + 1);
    return count;
  }
  return {
    newKey: () => createEncryptionKey('secretbox', 'key2', () => hash('sha256', `key ${next()}`, 'buffer')),
    newSigner(old) {
      const index = next();
      signers[index] ??= KEY_TOOLS.newSigner(old);
      return world.clock.hold(signers[index]);
    },
    readConfig,
    renderLayout: (config, layout, where) =>
      rendered(config, layoutDigest(layout), () => KEY_TOOLS.renderLayout(config, layout, where)),
    renderStage: (config, ...rest) =>
      rendered(config, JSON.stringify(rest), () => KEY_TOOLS.renderStage(config, ...rest)),
  };
}

/** Renders a config change, and caches the result. */
export function rendered(config: string, change: string, render: () => string): string {
  const known = renderingsOf(config);
  const text = known.get(change) ?? render();
  known.set(change, text);
  return text;
}
