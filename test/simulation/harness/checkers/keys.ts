import { isAtLeast } from '../../../../api/v1alpha1/index.ts';
import { type SimMachine, unreadableObjects } from '../../../../internal/simulator/index.ts';
import type { Checker, Moment } from '../run.ts';
import { awaitedPods } from './workloads.ts';

type TokenKeys = NonNullable<NonNullable<SimMachine['plane']>['apiServer']['tokenKeys']>;

function tokenKeysOf({ world }: Moment): TokenKeys[] {
  return world.planes().flatMap(({ plane }) => (plane?.apiServer.isRunning ? (plane.apiServer.tokenKeys ?? []) : []));
}

function accepts({ issuer, accepted }: TokenKeys, key: TokenKeys['issuer']): boolean {
  return key === issuer || accepted.includes(key);
}

/** Every API server accepts the tokens of every other, and those of the old key until Dropping. */
export function tokensOverlap(): Checker {
  return {
    property: 'S2 service-account tokens',
    check(moment) {
      const { world, operation } = moment;
      const servers = tokenKeysOf(moment);
      const old = world.bundle.serviceAccount.fingerprint;
      const signers = servers.map(({ issuer }) => issuer);
      const inUse = isAtLeast(operation?.status.stage ?? 'Done', 'Dropping') ? signers : [old, ...signers];
      return servers.every((server) => inUse.every((key) => accepts(server, key)))
        ? undefined
        : 'an API server refuses tokens that are in use';
    },
  };
}

/** The kubelet renews a mounted token after 80% of 3,607 seconds. */
const RENEWAL_MS = 2_886_000;

/** No API server drops the old key while a pod may still hold a token that the key signed. */
export function tokensRenewed(): Checker {
  let signed: { readonly at: number; readonly pods: ReadonlySet<string> } | undefined;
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
        signed = { at: clock.monotonic(), pods: new Set(pods.map(({ uid }) => uid)) };
      if (!isDropped || signed === undefined) return undefined;
      const waitedMs = clock.monotonic() - signed.at;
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

/** Checks invariant S15: every running API server can read every object whose key some API server has had. */
export function secretsReadable(): Checker {
  const loaded = new Set(['']);
  return {
    property: 'S15 encryption',
    check({ world }) {
      for (const { secret } of world.planes().flatMap(({ plane }) => plane?.apiServer.storageKeys ?? []))
        loaded.add(secret);
      for (const machine of world.planes().filter(({ plane }) => plane?.apiServer.isRunning)) {
        const object = unreadableObjects(world, machine).find(({ key }) => loaded.has(key.secret));
        if (object !== undefined)
          return `${machine.name} cannot read ${object.name}, which is stored under ${object.key.name}`;
      }
      return undefined;
    },
  };
}
