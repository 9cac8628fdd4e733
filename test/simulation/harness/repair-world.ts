import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { digestOf, type Ports } from '../../../internal/engine/index.ts';
import { createRepairer } from '../../../internal/engine/repair/repairer.ts';
import { runRepair } from '../../../internal/engine/repair/run.ts';
import { repairOperation } from '../../../internal/operations/config/inspect.ts';
import { acknowledge, createSimEngine } from '../../../internal/simulator/engine.ts';
import {
  beginReboot,
  createFaultPlan,
  createProcess,
  createSimConnections,
  createSimStore,
  createWorld,
  hasBootstrapSecret,
  type Mint,
  powerOff,
  powerOn,
  type SimMachine,
  type SimStore,
  storeConfiguration,
  type World,
} from '../../../internal/simulator/index.ts';
import { renderJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { JOIN_TARGETS, newJoinSecrets } from '../../../pkg/pki/index.ts';

interface RepairOptions {
  readonly trustRetired?: boolean;
  /** Ends the process just before or just after each call that changes the cluster, once, and starts it again. */
  readonly kill?: 'before' | 'after' | undefined;
}

class Killed extends Error {}

/** A simulated 3+1 cluster to rotate, damage and repair. */
export class RepairWorld {
  readonly store: SimStore;
  readonly #world: World<Mint>;
  readonly #original: ReadonlyMap<string, string>;
  #fewestHealthy = 3;

  constructor(mint: Mint) {
    this.#world = createWorld({ seed: 1, controlPlanes: 3, workers: 1, mint });
    this.store = createSimStore(this.#world);
    this.#original = new Map(this.#world.machines().map(({ name, config }) => [name, config]));
  }

  configs(): Record<string, string> {
    return Object.fromEntries(this.#world.machines().map(({ name, config }) => [name, digestOf(config)]));
  }

  boots(): Record<string, number> {
    return Object.fromEntries(this.#world.machines().map(({ name, boot }) => [name, boot]));
  }

  /** The smallest number of healthy etcd members during any repair. */
  fewestHealthyMembers(): number {
    return this.#fewestHealthy;
  }

  rotate(targets: readonly CaTarget[]): Promise<void> {
    this.store.create('rotate', { caRotation: { targets: [...targets] } });
    return this.#reconcile();
  }

  /** Abandons a rotation at the hand-off. The node `off` has no power meanwhile. */
  async abandon(targets: readonly CaTarget[], { off = '' }: { readonly off?: string } = {}): Promise<void> {
    this.store.create('rotate', { caRotation: { targets: [...targets] } });
    await this.#reconcile('AwaitingCredentials');
    const deletionTimestamp = new Date(this.#world.clock.now()).toISOString();
    this.store.edit('rotate', (operation) => ({
      ...operation,
      metadata: { ...operation.metadata, deletionTimestamp },
    }));
    for (const machine of this.#named([off])) powerOff(this.#world, machine, undefined);
    await this.#reconcile();
    for (const machine of this.#named([off])) powerOn(this.#world, machine);
    await this.#pass(120_000);
  }

  /** Replaces the join secrets in the bundle and on every node. The old bootstrap token keeps its Secret. */
  async replaceJoinSecrets(): Promise<void> {
    const join = newJoinSecrets(JOIN_TARGETS, (length) => Buffer.alloc(length, 9));
    this.store.document = this.store.document.replace({ join });
    for (const machine of this.#world.machines()) {
      storeConfiguration(this.#world, machine, renderJoinSecrets(machine.config, join), { staged: false });
      await this.#pass(60_000);
    }
  }

  /** Whether the original and the current bootstrap token have a Secret. */
  bootstrapSecrets(): boolean[] {
    const bundles = [this.#world.bundle, this.store.document.bundle];
    return bundles.map(({ bootstrapToken }) => hasBootstrapSecret(this.#world, bootstrapToken.expose()));
  }

  /** Applies the configs from before the rotation. */
  async applyStale(names: readonly string[], { reboot = false }: { readonly reboot?: boolean } = {}): Promise<void> {
    for (const machine of this.#named(names)) {
      storeConfiguration(this.#world, machine, this.#original.get(machine.name) ?? '', { staged: false });
      if (reboot) beginReboot(this.#world, machine);
    }
    await this.#pass(180_000);
  }

  /** Runs the repair to its end, and returns why it was blocked, if it was. */
  async repair({ trustRetired = true, kill }: RepairOptions = {}): Promise<string | undefined> {
    const world = this.#world;
    const { clock, mint } = world;
    clock.onEvent = () => {
      this.#fewestHealthy = Math.min(
        this.#fewestHealthy,
        world.planes().filter((each) => world.etcd.isHealthy(each)).length,
      );
    };
    const ports = this.#portsKilled(kill);
    for (;;) {
      using repairer = createRepairer({
        ports,
        operation: repairOperation(clock.now()),
        retired: trustRetired ? [mint.bundle().bundle] : [],
        issueLeaf: (ca, profile) => mint.issue(ca, profile, clock),
      });
      try {
        return (await clock.run(runRepair(repairer, { ports, signal: new AbortController().signal, say: world.trace })))
          .blocked;
      } catch (error) {
        if (!(error instanceof Killed)) throw error;
      }
    }
  }

  #portsKilled(kill: RepairOptions['kill']): Ports {
    const [process, faults] = [createProcess('repair'), createFaultPlan(this.#world, [])];
    const killedAt = new Set<string>();
    return {
      clock: this.#world.clock,
      connections: createSimConnections(this.#world, process, faults),
      store: {
        ...this.store.open(process, faults),
        async appendAudit({ phase, message }) {
          if (phase !== kill || killedAt.has(message)) return;
          killedAt.add(message);
          throw new Killed();
        },
      },
    };
  }

  async #reconcile(untilStage?: string): Promise<void> {
    const [world, store] = [this.#world, this.store];
    const engine = createSimEngine({
      world,
      store,
      faults: createFaultPlan(world, []),
      process: createProcess('rotate'),
    });
    for (let step = 0; step < 2_000; step += 1) {
      const reconciled = await world.clock.run(engine.reconcile('rotate'));
      if (reconciled?.recheckAfterMs === undefined || reconciled.operation.status.stage === untilStage) return;
      if (reconciled.operation.metadata.deletionTimestamp === undefined)
        acknowledge(world, store, reconciled.operation);
      await this.#pass(reconciled.recheckAfterMs);
    }
    throw new Error(`the rotation did not end: ${store.operations.get('rotate')?.status.message}`);
  }

  #named(names: readonly string[]): SimMachine[] {
    return names.flatMap((name) => this.#world.find(name) ?? []);
  }

  #pass(ms: number): Promise<void> {
    return this.#world.clock.run(this.#world.clock.sleep(ms));
  }
}
