import { keyTargetsOf } from '../../../../api/v1alpha1/index.ts';
import { type StorageKey, storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { type SimMachine, storedObjects } from '../../../../internal/simulator/index.ts';
import type { Checker, Moment } from '../run.ts';
import { revertsOf } from './reverts.ts';

/** S19: after a completed rotation the keys are new, the nodes and the store agree on them, and the record is gone. */
export function keysReplaced(): Checker {
  let spec: NonNullable<Moment['operation']>['spec'] | undefined;
  return {
    property: 'S19 completed means rotated',
    check({ operation }) {
      spec = operation?.spec ?? spec;
      return undefined;
    },
    end(moment) {
      if (spec === undefined || !isCompleted(moment)) return undefined;
      const { world, store } = moment;
      if (store.texts.has('keyrotation.yaml') && !wasDamaged(moment)) return 'the record is left';
      const targets = keyTargetsOf(spec.keyRotation);
      const isSameSigner = store.document.bundle.serviceAccount.fingerprint === world.bundle.serviceAccount.fingerprint;
      if (targets.includes('service-account') && isSameSigner) return 'the service-account key is the old one';
      const { keyFrom, retainKeys = 0 } = spec.keyRotation ?? {};
      // A supplied key may be the current one, to encrypt more resources.
      const mustChange = targets.includes('etcd-encryption') && keyFrom === undefined;
      return (mustChange ? oldKeyInUse(moment, retainKeys) : undefined) ?? disagreement(moment);
    },
  };
}

/** S21: after an aborted rotation the nodes have the keys of the bundle. */
export function keysRestored(): Checker {
  return {
    property: 'S21 aborted means restored',
    end(moment) {
      // Without the record, Ichor cannot know what to take back.
      return moment.operation !== undefined || isCompleted(moment) || wasDamaged(moment)
        ? undefined
        : disagreement(moment);
    },
  };
}

/** An operation that was deleted too late is removed when it completes. */
export function isCompleted({ operation, store }: Moment): boolean {
  if (operation !== undefined) return operation.status.stage === 'Done';
  return store.audit.some(({ effect }) => effect === 'complete');
}

/** Whoever restores a damaged record may do so after the end. */
export function wasDamaged({ scenario }: Moment): boolean {
  return (scenario.happenings ?? []).some(({ what }) => what === 'damage');
}

function oldKeyInUse(moment: Moment, retainKeys: number): string | undefined {
  const { world, store } = moment;
  const old = world.bundle.secretboxEncryptionSecret?.expose();
  const isOld = ({ secret }: StorageKey): boolean => secret === old;
  if (store.document.bundle.secretboxEncryptionSecret?.expose() === old) return 'the bundle has the old encryption key';
  const holder = judged(moment).find(({ config }) =>
    storageKeysOf(config).some((key, index) => isOld(key) && (index === 0 || retainKeys === 0)),
  );
  if (holder !== undefined) return `${holder.name} still has the old encryption key`;
  const isRevertedLate = judged(moment).length < world.planes().length;
  // An object may stay under a key that every node retains.
  const object = isRevertedLate || retainKeys > 0 ? undefined : storedObjects(world).find(({ key }) => isOld(key));
  return object && `${object.name} is still stored under the old encryption key`;
}

/** Compares each node with what a config generated from the store would hold. */
function disagreement(moment: Moment): string | undefined {
  const { texts, document } = moment.store;
  const { secretboxEncryptionSecret: secret, serviceAccount } = document.bundle;
  const patch = texts.get('encryption-patch.yaml')?.split('---').at(-1);
  const generated = [{ provider: 'secretbox', name: 'key2', secret: secret?.expose() }];
  const expected = JSON.stringify(patch === undefined ? generated : storageKeysOf(patch));
  const differs = judged(moment).find(({ config, plane }) => {
    const { issuer, accepted } = plane?.apiServer.tokenKeys ?? {};
    const hasKeys = [storageKeysOf(config), plane?.apiServer.storageKeys].every(
      (keys) => JSON.stringify(keys) === expected,
    );
    return !hasKeys || issuer !== serviceAccount.fingerprint || accepted?.length !== 0;
  });
  return differs && `the keys of ${differs.name} are not those of the store`;
}

/** A revert after the last verification is drift, which the rotation cannot see. */
function judged(moment: Moment): SimMachine[] {
  const reverts = revertsOf(moment);
  return moment.world.planes().filter((machine) => machine.isUp && !reverts.isUnseen(machine));
}
