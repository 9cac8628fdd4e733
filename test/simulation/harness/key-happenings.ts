import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { storageKeysOf, writeSecret } from '../../../internal/simulator/encryption.ts';
import { addSecrets, isListening, type SimMachine, type World } from '../../../internal/simulator/index.ts';
import { restartStaticPods, storeConfiguration } from '../../../internal/simulator/transitions.ts';
import type { Happening } from './happenings.ts';

/** Faults that concern the encryption and service-account keys. */
export type KeyHappening =
  /** Someone applies a config that the node had `steps` changes ago. With `writes`, a client then creates a Secret there. */
  | { readonly what: 'revert'; readonly machine: string; readonly steps: number; readonly writes?: boolean }
  /** Talos cannot write the API server's key files, so a restart loads the previous keys. */
  | { readonly what: 'stale-key-files'; readonly machine: string; readonly forMs: number }
  /** Ichor's first re-encryption of the Secrets silently misses one, as in a namespace that was deleted by force. */
  | { readonly what: 'missed-secret' }
  /** Replication from another cluster puts a Secret into etcd that is encrypted with the pre-rotation key. */
  | { readonly what: 'replicated-secret' };

const POLL_MS = 50;

const histories = new WeakMap<SimMachine, string[]>();

/** The simulated clusters in which Ichor's first re-encryption of the Secrets must miss one. */
const missing = new WeakSet<World>();

/**
 * Records each node's configs for `revert` events, and carries out a pending `missed-secret` event. Called after every
 * event and reconcile.
 */
export function watchKeys(world: World, operation: TalosOperation | undefined): void {
  for (const machine of world.machines()) {
    const history = histories.get(machine) ?? [];
    if (history.at(-1) !== machine.config) histories.set(machine, [...history, machine.config]);
  }
  // Add a Secret under the old key after the rewrite. That leaves etcd as if the rewrite had skipped it.
  const { stage, keyRotation } = operation?.status ?? {};
  if (stage !== 'Rewriting' || keyRotation?.rewrite?.finishedAt === undefined || !missing.delete(world)) return;
  addSecrets(world, 1, storageKeysOf(world.planes()[0]?.born ?? '')[0]);
  world.trace('a Secret is still under the old key');
}

/** Performs the event if it is a `KeyHappening`, and ignores any other. */
export function happenToKeys(world: World, operation: TalosOperation | undefined, happening: Happening): void {
  if (happening.what === 'missed-secret') missing.add(world);
  if (happening.what === 'replicated-secret') addSecrets(world, 1, storageKeysOf(world.planes()[0]?.born ?? '')[0]);
  const machine = 'machine' in happening ? world.find(happening.machine) : undefined;
  if (machine?.isUp !== true || operation === undefined) return;
  if (happening.what === 'revert') revert(world, machine, happening);
  if (happening.what === 'stale-key-files') holdKeyFiles(world, machine, happening.forMs);
}

function revert(world: World, machine: SimMachine, { steps, writes }: Extract<KeyHappening, { what: 'revert' }>): void {
  const config = histories.get(machine)?.at(-1 - steps) ?? machine.born;
  if (config === machine.config) return;
  storeConfiguration(world, machine, config, { staged: false });
  const isRunningIt = (): boolean => machine.plane?.apiServer.config === config && isListening(world, machine);
  const write = (): void => {
    if (isRunningIt()) {
      writeSecret(world, machine, 'written-after-revert');
      world.trace(`a client writes a Secret through ${machine.name}`);
    } else if (machine.config === config) world.clock.schedule(POLL_MS, write);
  };
  if (writes) write();
}

function holdKeyFiles(world: World, machine: SimMachine, forMs: number): void {
  const server = machine.plane?.apiServer;
  if (server === undefined) return;
  server.staleKeyFiles = machine.config;
  world.clock.schedule(forMs, () => {
    server.staleKeyFiles = undefined;
    if (server.config !== machine.config) restartStaticPods(world, machine);
  });
}
