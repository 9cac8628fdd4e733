import { stringify } from 'yaml';
import type { CaTarget, OperationSpec } from '../../../api/v1alpha1/index.ts';
import { createIdentities } from '../../../internal/engine/identities.ts';
import { createEngine, digestOf, type Ports, type Reconciled, runOperation } from '../../../internal/engine/index.ts';
import { createSession, type Session } from '../../../internal/engine/session.ts';
import { REPAIR } from '../../../internal/operations/recovery/inspect.ts';
import type { Decision } from '../../../internal/rotation/decision.ts';
import { undated } from '../../../internal/rotation/history/changes.ts';
import {
  beginReboot,
  createWorld,
  hasBootstrapSecret,
  type Mint,
  powerOff,
  powerOn,
  type SimMachine,
  storeConfiguration,
  type World,
} from '../../../internal/simulator/index.ts';
import { addChanges } from '../../../internal/store/cluster-history.ts';
import { secretFingerprints } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { renderJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { JOIN_TARGETS, newJoinSecrets } from '../../../pkg/pki/index.ts';
import { acknowledge, createSimEngine } from '../ports/engine.ts';
import { createFaultPlan, createProcess, createSimConnections, createSimStore, type SimStore } from '../ports/index.ts';

interface RepairOptions {
  readonly trustRetired?: boolean;
  readonly spec?: Partial<OperationSpec>;
  readonly onDecision?: (decision: Decision, operation: string) => void;
  /** Ends the process just before or just after each call that changes the cluster, once, and starts it again. */
  readonly kill?: 'before' | 'after' | undefined;
}

class Killed extends Error {}

/** A simulated 3+1 cluster to rotate, damage and repair. */
export class RepairWorld {
  readonly store: SimStore;
  readonly hookCalls: string[] = [];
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
    const before = secretFingerprints(this.store.document.bundle);
    this.store.document = this.store.document.replace({ join });
    const after = secretFingerprints(this.store.document.bundle);
    const changes = JOIN_TARGETS.map((target) => undated(target, before[target], after[target] ?? '', 'replaced'));
    await this.#world.clock.run(addChanges(this.#portsKilled(undefined).store, changes));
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

  /** Applies the configs from before the rotation. `thenRestore` puts the current ones back afterwards. */
  async applyStale(names: readonly string[], { reboot = false, thenRestore = false } = {}): Promise<void> {
    const current = this.#named(names).map((machine) => [machine, machine.config] as const);
    for (const machine of this.#named(names)) {
      storeConfiguration(this.#world, machine, this.#original.get(machine.name) ?? '', { staged: false });
      if (reboot) beginReboot(this.#world, machine);
    }
    await this.#pass(180_000);
    for (const [machine, config] of thenRestore ? current : [])
      storeConfiguration(this.#world, machine, config, { staged: false });
  }

  /** Runs the repair to its end, and returns why it was blocked, if it was. */
  async repair({ trustRetired = true, kill, spec, onDecision }: RepairOptions = {}): Promise<string | undefined> {
    const world = this.#world;
    const { clock, mint } = world;
    clock.onEvent = () => {
      this.#fewestHealthy = Math.min(
        this.#fewestHealthy,
        world.planes().filter((each) => world.etcd.isHealthy(each)).length,
      );
    };
    const name = `repair-${this.store.operations.size}`;
    this.store.create(name, { ...REPAIR, ...spec });
    const ports = { ...this.#portsKilled(kill), retired: trustRetired ? [mint.bundle().bundle] : [] };
    const endsAt = clock.now() + 3_600_000;
    for (;;) {
      const engine = createEngine({ ports, issueLeaf: (ca, profile) => mint.issue(ca, profile, clock) });
      let message = '';
      const onLook = ({ decision }: Reconciled): boolean => {
        message = decision.message;
        world.trace(message);
        onDecision?.(decision, name);
        return decision.reason === 'RepairRefused' || clock.now() > endsAt;
      };
      try {
        return (await clock.run(runOperation({ engine, clock, name, onLook }))) === 'stopped' ? message : undefined;
      } catch (error) {
        if (!(error instanceof Killed)) throw error;
      } finally {
        engine.close();
      }
    }
  }

  /** Writes config-apply.yaml. */
  leaveRecord(record: object): Promise<void> {
    return this.#world.clock.run(
      this.#portsKilled(undefined).store.writeDocument('config-apply.yaml', stringify(record)),
    );
  }

  /** Runs `work` with a client of the first API server. */
  async kube<T>(work: (client: KubeClient) => Promise<T>): Promise<T> {
    return this.#withSession((session) => session.anyKube(this.#world.planes().slice(0, 1), work));
  }

  bootId(name: string): Promise<string> {
    return this.#withSession((session) => session.talos(this.#world.find(name) as SimMachine, (it) => it.bootId()));
  }

  async #withSession<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const { clock, mint } = this.#world;
    const ports = this.#portsKilled(undefined);
    const session = createSession(ports);
    const identities = createIdentities(clock, (ca, profile) => mint.issue(ca, profile, clock));
    const run = async (): Promise<T> => {
      session.use(await identities.talos(await ports.store.readState(), false));
      return work(session);
    };
    return clock.run(run()).finally(() => session.close());
  }

  #portsKilled(kill: RepairOptions['kill']): Ports {
    const [process, faults] = [createProcess('repair'), createFaultPlan(this.#world, [])];
    const killedAt = new Set<string>();
    return {
      clock: this.#world.clock,
      connections: createSimConnections(this.#world, process, faults),
      evacuation: {
        ask: async ({ call, machine }) => {
          this.hookCalls.push(`${call} ${machine}`);
          return { outcome: 'Done', found: 'exit 0' };
        },
      },
      store: {
        ...this.store.open(process, faults),
        readArchive: async () => [this.#world.mint.bundle().bundle],
        async appendAudit({ phase, message, effect }) {
          if (phase !== kill || effect === 'update-status' || killedAt.has(message)) return;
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
