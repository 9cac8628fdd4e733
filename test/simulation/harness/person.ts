import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { storageKeysOf } from '../../../internal/simulator/encryption.ts';
import type { FaultPlan } from '../../../internal/simulator/faults.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import { prints } from '../../../internal/simulator/material.ts';
import type { SimStore } from '../../../internal/simulator/store.ts';
import { leave } from '../../../internal/simulator/topology.ts';
import { beginReboot, storeConfiguration } from '../../../internal/simulator/transitions.ts';
import type { World } from '../../../internal/simulator/world.ts';
import type { Scenario } from './run.ts';

/** Where a person is at hand. */
export interface Surroundings {
  readonly world: World;
  readonly store: SimStore;
  readonly faults: FaultPlan;
  readonly scenario: Scenario;
}

/** Somebody who looks at a rotation that is blocked; what has not helped once will not help either. */
export interface Person {
  /** Whether there was something to do. */
  help(operation: TalosOperation | undefined): boolean;
  /** What was done in this run; undefined where nothing was. */
  done(): string | undefined;
}

/** Nobody has needed them yet. */
export function createPerson(surroundings: Surroundings): Person {
  const deeds: string[] = [];
  return {
    help(operation) {
      const remedy = remedyFor(surroundings, operation);
      const deed = `a person ${remedy?.what}, because of ${operation?.status.reason}`;
      if (remedy === undefined || deeds.includes(deed)) return false;
      deeds.push(deed);
      surroundings.world.trace(deed);
      remedy.apply();
      return true;
    },
    done: () => (deeds.length === 0 ? undefined : deeds.join('; ')),
  };
}

const HOSTNAME = /^hostname: .*$/m;

interface Remedy {
  readonly what: string;
  apply(): void;
}

function remedyFor(surroundings: Surroundings, operation: TalosOperation | undefined): Remedy | undefined {
  const { world } = surroundings;
  if (operation?.status.reason === 'ObjectUnreadable') return reencryption(surroundings, operation.status.message);
  const byHand = lockedOutWorker(world, operation) ?? missedRestart(surroundings, operation);
  if (byHand !== undefined) return byHand;
  const stranger = machineToRemove(world, operation);
  if (stranger !== undefined)
    return { what: `removes ${stranger.name}`, apply: () => leave(world, stranger, 'lost', 0) };
  const left = world.planes().find(({ name }) => operation?.status.message.includes(`${name} is back on old`));
  const model = world.planes().find((each) => each.config.replace(HOSTNAME, '') !== left?.config.replace(HOSTNAME, ''));
  if (left !== undefined && model !== undefined) {
    const apply = (): void => {
      storeConfiguration(world, left, model.config.replace(HOSTNAME, HOSTNAME.exec(left.config)?.[0] ?? ''), {
        staged: true,
      });
      beginReboot(world, left);
    };
    return { what: `gives ${left.name} the configuration of ${model.name}`, apply };
  }
  const machine = machineToReboot(surroundings, operation);
  return machine && { what: `reboots ${machine.name}`, apply: () => beginReboot(world, machine) };
}

/** A worker booted while the only control plane refused its token. That node accepts the worker's token for ten seconds. */
function lockedOutWorker(world: World, operation: TalosOperation | undefined): Remedy | undefined {
  const [plane, ...others] = world.planes();
  const worker = world.machines().find(({ apid }) => apid.state === 'no-certificate');
  if (plane === undefined || others.length > 0 || !operation?.status.message.startsWith(`${worker?.name} `))
    return undefined;
  const { config, join } = plane;
  const [own = '', theirs = ''] = [join, worker?.join].map((each) => each?.secrets.talosToken?.expose());
  const apply = (): void => {
    storeConfiguration(world, plane, config.replace(own, theirs), { staged: false });
    world.clock.schedule(
      10_000,
      () => plane.config.includes(own) || storeConfiguration(world, plane, config, { staged: false }),
    );
  };
  return { what: `lends ${plane.name} the token of ${worker?.name}`, apply };
}

/** Ichor undid a revert before Talos had acted on it, so the restart that it waits for never comes. */
function missedRestart({ world, scenario }: Surroundings, operation: TalosOperation | undefined): Remedy | undefined {
  const machine = world.find(/^(\S+): .* expected a new one$/.exec(operation?.status.message ?? '')?.[1] ?? '');
  const wasReverted = scenario.happenings?.some((each) => each.what === 'revert' && each.machine === machine?.name);
  return machine && wasReverted
    ? { what: `reboots ${machine.name}`, apply: () => beginReboot(world, machine) }
    : undefined;
}

/** What `ichor etcd reencrypt` does, for the Secrets that the message names and a retired key opens. */
function reencryption({ world, store }: Surroundings, message: string): Remedy | undefined {
  const { secrets } = world.kubernetes;
  const retired = store.texts.get('retired-keys.yaml') ?? '';
  const names = [...secrets].filter(([name, key]) => message.includes(name) && retired.includes(key.secret));
  const writer = world
    .planes()
    .flatMap(({ config }) => storageKeysOf(config).slice(0, 1))
    .find(({ secret }) => !retired.includes(secret));
  if (names.length === 0 || writer === undefined) return undefined;
  const apply = (): void => {
    for (const [name] of names) secrets.set(name, writer);
  };
  return { what: `re-encrypts ${names.map(([name]) => name).join(', ')}`, apply };
}

/** A control plane that joined etcd with a configuration too old to get a Node, and that the message names. */
function machineToRemove(world: World, operation: TalosOperation | undefined): SimMachine | undefined {
  if (operation?.status.reason !== 'EtcdNotWhole') return undefined;
  return world.planes().find(({ name, node }) => node === undefined && operation.status.message.includes(name));
}

/**
 * A person reads why a rotation is blocked and does what its advice says, where
 * only hands help: reboots the machine that the message names. Undefined where the
 * rotation has to get on without anybody.
 */
function machineToReboot(
  { world, faults, scenario }: Surroundings,
  operation: TalosOperation | undefined,
): SimMachine | undefined {
  const { reason, message = '' } = operation?.status ?? {};
  const isSetBack = ({ name }: SimMachine): boolean =>
    (scenario.happenings ?? []).some((by) => (by.what === 'restore' || by.what === 'replace') && by.machine === name);
  const machine =
    world.machines().find(({ name }) => message.includes(name)) ??
    // Without etcd nobody says more: people look at its members.
    world.planes().find((each) => isSetBack(each) && isOutside(world, each) && startedTooEarly(each));
  if (machine === undefined || !machine.isUp || machine.isRebooting) return undefined;
  const isProving = reason === 'ProvingMachine' && isSetBack(machine);
  const isMeant =
    reason === 'RebootOverdue'
      ? wasNeverHeard(faults, operation, machine)
      : (startedTooEarly(machine) && (isProving || isOutside(world, machine))) ||
        askedTooEarly(world, machine) ||
        isSignedByThePast(machine);
  return isMeant ? machine : undefined;
}

/**
 * Marked twice at least, and faults kept each request from it, on the way or before it left: the twenty minutes are over,
 * and no program asks for more.
 */
function wasNeverHeard({ fired }: FaultPlan, operation: TalosOperation | undefined, { bootId }: SimMachine): boolean {
  const { etcdRebootBootID, etcdRebootSince, etcdRestartedAt } = operation?.status.caRotation ?? {};
  return fired.length > 1 && etcdRebootBootID === bootId && etcdRestartedAt !== etcdRebootSince;
}

/**
 * Its etcd read its trust before the machine was told: one that came back two stages behind is not let in by
 * telling it, or lets in no client that a CA signed of which it has not read.
 */
function startedTooEarly({ plane, taken }: SimMachine): boolean {
  return plane !== undefined && plane.etcd.pool.join() !== prints(taken.etcd?.bundle ?? []).join();
}

function isOutside(world: World, machine: SimMachine): boolean {
  return !world.etcd.isHealthy(machine);
}

/**
 * A worker asked the trustd of a control plane that was yet to be told, and has its
 * list; by now everybody is told, and nothing makes the worker ask again for hours.
 */
function askedTooEarly(world: World, { role, api }: SimMachine): boolean {
  const lists = new Set(world.planes().map(({ taken }) => keyOf(taken.talos.accepted)));
  return role === 'worker' && lists.size === 1 && !lists.has(keyOf(api.accepted));
}

/**
 * A control plane that was set back has signed for its kubelet, by the old CA, after it had dropped that: nobody takes
 * it, and it asks for another certificate at its next start.
 */
function isSignedByThePast({ kubelet }: SimMachine): boolean {
  return kubelet.clientIssuer !== undefined && !kubelet.trust.includes(kubelet.clientIssuer);
}

function keyOf(certificates: Parameters<typeof prints>[0]): string {
  return [...prints(certificates)].sort().join();
}
