import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { renderStage } from '../../pkg/machineconfig/index.ts';
import { DEFAULT_SETTINGS, type Settings } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
import { RECHECK_MS } from '../rotation/decision.ts';
import { heldNode, releaseBeforeExit } from '../rotation/drain/release.ts';
import { contextOf } from '../rotation/tracks.ts';
import { requireUnderstood } from '../store/error.ts';
import type { Render } from './act/actor.ts';
import { newCa } from './act/store.ts';
import { ClientWatch } from './clients/watch.ts';
import { recordChanges } from './history/record.ts';
import { createIdentities, type IssueLeaf } from './identities.ts';
import { createMemory } from './observe/observe.ts';
import type { ConfigReader } from './observe/standing.ts';
import { perform, prepare } from './perform.ts';
import type { Ports } from './ports.ts';
import { createSession, type Readers, type Session } from './session.ts';
import { type Reconciled, type Shell, write } from './shell.ts';
import { observeOperation } from './tracks.ts';
import { pacedRecheck, type Resting, rehearsalRecheck, stillWaiting, waitingAfter } from './waiting.ts';

export type { Reconciled };

/** The options for creating an engine. */
export interface EngineOptions {
  readonly ports: Ports;
  readonly settings?: Settings;
  /** Generates a new CA. The default uses Talos's profile. */
  readonly newCa?: typeof newCa;
  /** Issues Ichor's client certificates. The default signs each one on demand. */
  readonly issueLeaf?: IssueLeaf;
  /** Reads machine configurations; one reader can be shared by many engines. */
  readonly configs?: ConfigReader;
  /** Renders machine configs. The simulator supplies a caching version. */
  readonly render?: Render;
  /** Parses the data that nodes return. The simulator supplies caching versions. */
  readonly readers?: Readers;
}

/** Observes an operation, decides on the next step, and performs at most one action at a time. */
export interface Engine {
  /** Runs one reconcile of the named operation. Returns `undefined` if the operation does not exist. */
  reconcile(name: string): Promise<Reconciled | undefined>;
  /**
   * Takes one step towards returning the node that the operation has cordoned or evacuated to service, and does nothing
   * else. Returns `undefined` if there is no such node.
   */
  release(name: string): Promise<Reconciled | undefined>;
  close(): void;
}

/** Creates an engine over the given ports. Apart from connections, it keeps only state that can be read again. */
export function createEngine(options: EngineOptions): Engine {
  const { ports } = options;
  const session = createSession(ports, options.readers);
  const shell = createShell(options, session);
  return {
    reconcile: (name) => reconcile(shell, name),
    release: (name) => release(shell, name),
    close() {
      shell.clients.close();
      session.close();
    },
  };
}

/** The state of a new engine that works through this session. */
export function createShell(options: EngineOptions, session: Session): Shell {
  const { ports } = options;
  return {
    ports,
    session,
    identities: createIdentities(ports.clock, options.issueLeaf),
    memory: createMemory(ports.clock, options.configs),
    mayRestart: true,
    failures: {},
    waiting: undefined,
    actedAt: -Infinity,
    clients: new ClientWatch(),
    settings: options.settings ?? DEFAULT_SETTINGS,
    newCa: options.newCa ?? newCa,
    render: options.render ?? renderStage,
  };
}

async function readOperation({ ports }: Shell, name: string): Promise<TalosOperation | undefined> {
  const stored = await ports.store.readOperation(name);
  if (stored === undefined) return undefined;
  requireUnderstood(stored);
  return (await ports.withOptions?.(stored)) ?? stored;
}

async function reconcile(shell: Shell, name: string, isRepeat: boolean = false): Promise<Reconciled | undefined> {
  const operation = await readOperation(shell, name);
  if (operation === undefined) return undefined;
  const { waiting } = shell;
  shell.clients.share(shell, operation);
  const still = waiting && (await stillWaiting(waiting, { ...shell, operation, observe: observeOperation }));
  shell.waiting = still?.waiting;
  if (still !== undefined) return rest(shell, operation, still);
  const observed = shell.clients.observe(shell, await observeOperation({ ...shell, operation }));
  const { observation } = observed;
  const decision = decide(observation, shell.settings);
  shell.waiting = waitingAfter(decision, observed);
  // A stage may begin with a long wait, as the hand-off does.
  if (decision.kind === 'wait') await recordChanges({ ...shell, observed }, shell.memory);
  if (decision.kind !== 'act') return rest(shell, operation, { decision, observation });
  const { effect } = decision;
  const final =
    effect.kind === 'enter-stage' ? await shell.clients.beforeStage(shell, observed, effect.stage) : observed;
  const prepared = await prepare(shell, final, decision);
  if (!prepared.isLate || isRepeat) {
    const performed = await perform(shell, prepared);
    shell.actedAt = shell.ports.clock.monotonic();
    return performed;
  }
  shell.waiting = undefined;
  return reconcile(shell, name, true);
}

async function release(shell: Shell, name: string): Promise<Reconciled | undefined> {
  const operation = await readOperation(shell, name);
  if (operation === undefined || heldNode(operation.status.caRotation) === undefined) return undefined;
  const observed = await observeOperation({ ...shell, operation });
  const { observation } = observed;
  const decision = releaseBeforeExit(contextOf(observation, shell.settings));
  if (decision.kind === 'act') return perform(shell, await prepare(shell, observed, decision));
  // The status keeps saying what the operation was waiting for.
  return { decision, observation, operation, recheckAfterMs: RECHECK_MS };
}

async function rest(shell: Shell, operation: TalosOperation, { decision, observation }: Resting): Promise<Reconciled> {
  const stored = await write(shell, observation, operation, { decision, patch: undefined });
  const sinceActionMs = shell.ports.clock.monotonic() - shell.actedAt;
  const recheckAfterMs =
    decision.kind === 'done'
      ? undefined
      : rehearsalRecheck(pacedRecheck(decision, observation), shell.settings, sinceActionMs);
  return { decision, observation, operation: stored, recheckAfterMs };
}
