import { describe, expect, it } from 'vitest';
import { aMachineConfig, changesBetween, someMaterial } from '../../test/builders/machine-config.ts';
import { parseDocuments, plainValue } from '../yaml/index.ts';
import { type CaChange, renderStage, restoreCas } from './index.ts';

const material = await someMaterial('key2');
const changes = changesBetween(material, await someMaterial('key3')).filter(
  (each): each is CaChange => 'certificate' in each.old,
);
const options = { talosVersion: '1.14.1' };

function restore(config: string, keep: 'old' | 'new', drop: 'old' | 'new'): string {
  const current = changes.map((change) => ({ target: change.target, ca: change[keep] }));
  return restoreCas(
    config,
    current,
    changes.map((change) => change[drop].certificate.fingerprint),
    options,
  );
}

describe.each(['controlplane', 'worker'] as const)('replacing revoked CAs in a machine config (%s)', (role) => {
  it.each(['legacy', 'typed'] as const)('writes the new CAs into a %s config that missed a rotation', (shape) => {
    const stale = aMachineConfig({ material, role, shape });

    expect(restore(stale, 'new', 'old')).toBe(renderStage(stale, changes, 'Dropping', options));
    expect(restore(stale, 'old', 'new')).toBe(stale);
  });

  it.each(['Accepting', 'Issuing'] as const)('restores the old CAs after a rotation was abandoned (in %s)', (stage) => {
    const original = aMachineConfig({ material, role, shape: 'typed' });

    const restored = restore(renderStage(original, changes, stage, options), 'old', 'new');

    expect(parseDocuments(restored).map(plainValue)).toEqual(parseDocuments(original).map(plainValue));
  });
});
