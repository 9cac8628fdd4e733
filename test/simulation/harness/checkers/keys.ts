import { isAtLeast } from '../../../../api/v1alpha1/index.ts';
import { storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { isApiServerReady } from '../../../../internal/simulator/index.ts';
import type { Checker, Moment } from '../run.ts';
import { fenced } from './fenced.ts';
import { secretsReadable } from './secrets-readable.ts';
import { stageMonotone } from './stage-monotone.ts';

/** The properties that a key rotation is held to. */
export const KEY_CHECKERS: readonly (() => Checker)[] = [
  secretsReadable,
  tokensOverlap,
  oneRestart,
  keysKept,
  keysReplaced,
  stageMonotone,
  fenced,
];

/** Every API server accepts the tokens of every other, and those of the old key until Dropping. */
function tokensOverlap(): Checker {
  return {
    property: 'S2 service-account tokens',
    check({ world, operation }) {
      const servers = world
        .planes()
        .flatMap(({ plane }) => (plane?.apiServer.isRunning ? (plane.apiServer.tokenKeys ?? []) : []));
      const old = isAtLeast(operation?.status.stage ?? 'Done', 'Dropping')
        ? []
        : [world.bundle.serviceAccount.fingerprint];
      const inUse = [...old, ...servers.map(({ issuer }) => issuer)];
      const isAccepted = servers.every(({ issuer, accepted }) =>
        inUse.every((key) => key === issuer || accepted.includes(key)),
      );
      return isAccepted ? undefined : 'an API server refuses tokens that are in use';
    },
  };
}

/** At most one API server is restarting. */
function oneRestart(): Checker {
  return {
    property: 'S2 one API server at a time',
    check({ world }) {
      const down = world
        .planes()
        .filter((machine) => world.etcd.isHealthy(machine) && !isApiServerReady(world, machine));
      return down.length > 1
        ? `the API servers of ${down.map(({ name }) => name).join(' and ')} are both down`
        : undefined;
    },
  };
}

function storedText({ store }: Moment): string {
  const plan = /plan: (\S+)/.exec(store.texts.get('keyrotation.yaml') ?? '')?.[1] ?? '';
  return [store.document.bundle.secretboxEncryptionSecret?.expose(), atob(plan), ...store.texts.values()].join();
}

/** The store holds every key that an API server has ever written with, and no key appears in the status or the audit log. */
function keysKept(): Checker {
  const used = new Set<string>();
  return {
    property: 'S4 keys are durable',
    check(moment) {
      if (moment.operation?.status.stage === 'Pending') return undefined;
      for (const { plane } of moment.world.planes()) {
        const [writer] = plane?.apiServer.storageKeys ?? [];
        if (writer !== undefined && writer.provider !== 'kms') used.add(writer.secret);
      }
      const stored = storedText(moment);
      return [...used].every((secret) => stored.includes(secret))
        ? undefined
        : 'the store lacks a key that has encrypted objects';
    },
    end({ store }) {
      const text = JSON.stringify([[...store.operations.values()], store.audit]);
      return [...used, 'PRIVATE KEY'].some((secret) => text.includes(secret))
        ? 'a key appears in the status or the audit log'
        : undefined;
    },
  };
}

/** After a completed rotation, the nodes and the bundle agree and the record is gone. */
function keysReplaced(): Checker {
  return {
    property: 'S19 completed means rotated',
    end({ world, store, operation }) {
      if (operation?.status.stage !== 'Done') return undefined;
      if (store.texts.has('keyrotation.yaml')) return 'the record is left';
      const { secretboxEncryptionSecret: secret, serviceAccount } = store.document.bundle;
      const generated = JSON.stringify([{ provider: 'secretbox', name: 'key2', secret: secret?.expose() }]);
      const differs = world.planes().find(({ isUp, config, plane }) => {
        const hasKey = store.texts.has('encryption-patch.yaml') || JSON.stringify(storageKeysOf(config)) === generated;
        const { issuer, accepted } = plane?.apiServer.tokenKeys ?? {};
        return isUp && !(hasKey && issuer === serviceAccount.fingerprint && accepted?.length === 0);
      });
      return differs && `the keys of ${differs.name} are not those of the bundle`;
    },
  };
}
