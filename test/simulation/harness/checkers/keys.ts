import { isAtLeast } from '../../../../api/v1alpha1/index.ts';
import { isApiServerReady, type SimMachine } from '../../../../internal/simulator/index.ts';
import { isInForeignRestart } from '../foreign-restarts.ts';
import type { Checker, Moment } from '../run.ts';
import { skippedMs } from './clock-jumps.ts';
import { keysReplaced, keysRestored } from './keys-replaced.ts';
import { othersOf } from './others.ts';
import { revertsOf } from './reverts.ts';
import { awaitedPods, bringsOldPlane } from './workloads.ts';

/** The properties of the encryption key and the service-account key. */
export const KEY_TRACK_CHECKERS: readonly (() => Checker)[] = [
  tokensOverlap,
  tokensRenewed,
  keysKept,
  keysReplaced,
  keysRestored,
];

type TokenKeys = NonNullable<NonNullable<SimMachine['plane']>['apiServer']['tokenKeys']>;

/** Of the running API servers, except those that someone reverted. */
function tokenKeysOf(moment: Moment): TokenKeys[] {
  const reverts = revertsOf(moment);
  return moment.world
    .planes()
    .filter((machine) => !reverts.isReverted(machine))
    .flatMap(({ plane }) => (plane?.apiServer.isRunning ? (plane.apiServer.tokenKeys ?? []) : []));
}

function accepts({ issuer, accepted }: TokenKeys, key: TokenKeys['issuer']): boolean {
  return key === issuer || accepted.includes(key);
}

/** Every API server accepts the tokens of every other, and those of the old key until Dropping. */
function tokensOverlap(): Checker {
  return {
    property: 'S2 service-account tokens',
    check(moment) {
      const { world, operation } = moment;
      const servers = tokenKeysOf(moment);
      const old = world.bundle.serviceAccount.fingerprint;
      // Ichor brings a reverted node forward step by step, so it may sign with the old key for one more.
      const isAnyBehind = world.planes().some(revertsOf(moment).wasReverted);
      const signers = servers.map(({ issuer }) => issuer).filter((key) => key !== old || !isAnyBehind);
      const inUse = isAtLeast(operation?.status.stage ?? 'Done', 'Dropping') ? signers : [old, ...signers];
      return servers.every((server) => inUse.every((key) => accepts(server, key)))
        ? undefined
        : 'an API server refuses tokens that are in use';
    },
  };
}

/** The kubelet renews a mounted token after 80% of 3,607 seconds. */
const RENEWAL_MS = 2_886_000;

/** No API server drops the old key while a pod on a node that is not excluded may still hold a token that the key signed. */
function tokensRenewed(): Checker {
  let signed: { readonly at: number; readonly wallAt: number; readonly pods: ReadonlySet<string> } | undefined;
  let isDropped = false;
  return {
    property: 'S5 tokens are renewed first',
    check(moment) {
      const { world, scenario, operation } = moment;
      if (isDropped || operation === undefined || invalidatesTokens(operation.spec)) return undefined;
      const { clock } = world;
      const { pods } = world.kubernetes.workloads;
      const old = world.bundle.serviceAccount.fingerprint;
      const servers = tokenKeysOf(moment);
      isDropped = servers.some((server) => !accepts(server, old));
      if (!isDropped && servers.some(({ issuer }) => issuer === old))
        signed = { at: clock.monotonic(), wallAt: clock.now(), pods: new Set(pods.map(({ uid }) => uid)) };
      if (!isDropped || signed === undefined) return undefined;
      // A resumed rotation has only the wall clock to go by.
      const waitedMs = Math.max(clock.monotonic() - signed.at + skippedMs(moment), clock.now() - signed.wallAt);
      const holder = awaitedPods(moment).find(({ uid }) => signed?.pods.has(uid));
      return holder === undefined || waitedMs >= (scenario.settings?.tokenWaitLimitMs ?? RENEWAL_MS)
        ? undefined
        : `the old key was dropped after ${waitedMs / 1_000} s, and ${holder.name} still has a token of it`;
    },
  };
}

function invalidatesTokens({ keyRotation }: NonNullable<Moment['operation']>['spec']): boolean {
  return keyRotation?.oldTokens === 'Invalidate';
}

/** At most one API server is down, apart from those that someone else took down. */
export function oneRestart(): Checker {
  return {
    property: 'S2 one API server at a time',
    check(moment) {
      const { world } = moment;
      const [{ away, setBack }, reverts] = [othersOf(moment), revertsOf(moment)];
      const down = world
        .planes()
        .filter((machine) => world.etcd.isHealthy(machine) && !isApiServerReady(world, machine))
        .filter((machine) => !away.has(machine.name) && !reverts.isHarmed(machine))
        .filter((machine) => !setBack.has(machine.name) || !bringsOldPlane(moment.scenario))
        .filter((machine) => !isInForeignRestart(world, machine));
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

/** The store holds every key that an API server has ever written with. */
function keysKept(): Checker {
  const used = new Set<string>();
  return {
    property: 'S4 keys are durable',
    check(moment) {
      if (moment.operation?.status.stage === 'Pending' || moment.store.isDamaged) return undefined;
      for (const { plane } of moment.world.planes()) {
        const [writer] = plane?.apiServer.storageKeys ?? [];
        if (writer !== undefined && writer.provider !== 'kms') used.add(writer.secret);
      }
      const stored = storedText(moment);
      return [...used].every((secret) => stored.includes(secret))
        ? undefined
        : 'the store lacks a key that has encrypted objects';
    },
  };
}
