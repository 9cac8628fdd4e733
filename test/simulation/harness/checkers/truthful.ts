import { TARGETS, targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import { hasBootstrapSecret } from '../../../../internal/simulator/bootstrap-tokens.ts';
import { storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { heldBy, inBundle } from '../outcomes/secrets.ts';
import { whyUntrue } from '../outcomes/success.ts';
import type { Checker, Moment } from '../run.ts';

/**
 * Checks invariant S24: once all delayed calls have taken effect, the result that Ichor reported is still true, only
 * the targets have changed, and the nodes match the store.
 */
export function truthful(): Checker {
  return {
    property: 'S24 truthful',
    end(moment) {
      const { operation, store, world, before, latest } = moment;
      const { bundle } = store.document;
      if (latest.status.observedGeneration > latest.metadata.generation) return 'the status is of a future generation';
      const targets = targetsOfOperation(latest);
      const other = TARGETS.find(
        (each) => !targets.includes(each) && inBundle(bundle, each) !== inBundle(before, each),
      );
      if (other !== undefined) return `the ${other} secret of the bundle changed, although it is not a target`;
      if (operation !== undefined && operation.status.stage !== 'Done') return undefined;
      if (!hasBootstrapSecret(world, inBundle(bundle, 'bootstrap-token'))) return 'no worker can join';
      return whyUntrue(moment) ?? (operation === undefined ? undefined : disagreement(moment));
    },
  };
}

/** Compares each node with a config that is generated from the store. */
function disagreement({ world, store, latest }: Moment): string | undefined {
  const { bundle } = store.document;
  const patch = store.texts.get('encryption-patch.yaml')?.split('---').at(-1);
  const generated = [{ provider: 'secretbox', name: 'key2', secret: inBundle(bundle, 'etcd-encryption') }];
  const keys = JSON.stringify(patch === undefined ? generated : storageKeysOf(patch));
  for (const { name, config, role } of world.machines()) {
    const target = TARGETS.find((each) =>
      each === 'etcd-encryption'
        ? role !== 'worker' &&
          targetsOfOperation(latest).includes(each) &&
          JSON.stringify(storageKeysOf(config)) !== keys
        : heldBy(config)[each].accepts.some((secret) => secret !== inBundle(bundle, each)),
    );
    if (target !== undefined) return `the ${target} secret of ${name} is not that of the store`;
  }
  return undefined;
}
