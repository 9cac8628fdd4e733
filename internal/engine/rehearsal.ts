import { type OperationStatus, type TalosOperation, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import { messageOf } from '../../pkg/errors/index.ts';
import { withDryRun } from '../../pkg/kube/index.ts';
import { createCa, createServiceAccountKey, JOIN_TARGETS, successorName } from '../../pkg/pki/index.ts';
import type { Settings } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
import type { Blocker, ConfigChange, Effect } from '../rotation/decision.ts';
import { passesByItself } from '../rotation/hold.ts';
import { withoutSetAside } from '../rotation/membership/participation.ts';
import { fix } from '../rotation/remedies/remedy.ts';
import type { Actor } from './act/actor.ts';
import { KEY_TOOLS } from './keys/tools.ts';
import type { Observed } from './observe/observe.ts';
import { perform, prepare } from './perform.ts';
import type { Ports } from './ports.ts';
import { createShell } from './reconcile.ts';
import type { Session } from './session.ts';
import type { Shell } from './shell.ts';
import { engineTracks, observeOperation } from './tracks.ts';
import { readingOf } from './unknown.ts';

/**
 * The actions that a dry run performs. They belong to the stage Pending, and write only to the store or to Kubernetes,
 * which has a server-side dry run.
 */
const REHEARSED: ReadonlySet<Effect['kind']> = new Set([
  'write-record',
  'write-key-record',
  'write-join-record',
  'write-fixture',
  'update-status',
  'enter-stage',
] as const);

/**
 * The most steps in a dry run. It is enough for every action of the stage Pending and the retries of one that fails.
 */
const MAX_STEPS = 16;

/** The input for a dry run of an operation's start. */
export interface Rehearsal extends Pick<Ports, 'clock'> {
  /** A scratch store that holds the operation. It gets throwaway secrets. */
  readonly store: Ports['store'];
  readonly session: Session;
  readonly operation: TalosOperation;
  readonly settings: Settings;
}

/**
 * Runs the stage Pending, renders the first config of every node, and returns what would block either. It changes
 * nothing but the scratch store. The caller checks etcd's storage, because that takes a snapshot.
 */
export async function rehearseStart({
  store,
  session,
  clock,
  settings,
  ...rest
}: Rehearsal): Promise<Blocker | undefined> {
  // The algorithm of a throwaway key does not matter, and RSA keys take seconds to generate.
  const keyTools = { ...KEY_TOOLS, newSigner: () => createServiceAccountKey({ algorithm: 'ecdsa-p256' }) };
  const newCa: Shell['newCa'] = (target, now, old) =>
    createCa(target, { now, commonName: successorName(old.certificate) });
  const shell = createShell(
    { ports: { store, clock, connections: session.connections, keyTools }, settings, newCa },
    session,
  );
  const acting = { ...shell, session: dryRunSession(session) };
  let { operation } = rest;
  for (let step = 0; step < MAX_STEPS; step += 1) {
    const observed = await observeOperation({ ...shell, operation });
    const decision = decide(observed.observation, settings);
    if (decision.kind === 'blocked') return passesByItself(decision) ? undefined : decision;
    if (decision.kind !== 'act') return undefined;
    const { effect } = decision;
    if (effect.kind === 'check-storage') {
      operation = await store.updateOperation(operation, { status: withStorageChecked(operation, clock.now()) });
      continue;
    }
    if (!REHEARSED.has(effect.kind)) return undefined;
    const result = await perform(acting, await prepare(acting, observed, decision));
    if (result.decision.kind === 'blocked') return refusalOf(result.decision, effect, result.failure);
    operation = result.operation;
    if (operation.status.stage === 'Accepting') return unrenderable(shell, observed);
    if (operation.status.stage !== 'Pending') return undefined;
  }
  return undefined;
}

/** Rewords the error of a failed call for a plan. The usual advice promises a retry, and a plan does not retry. */
function refusalOf(blocker: Blocker, { kind }: Effect, failure: string | undefined): Blocker {
  if (blocker.reason !== 'CallFailed') return blocker;
  // The message of a call to one node keeps the name of that node.
  const cause = blocker.subject?.node === undefined ? failure : undefined;
  const message =
    cause === undefined
      ? blocker.message
      : `${kind === 'write-fixture' ? 'cannot create a test Secret: ' : ''}${cause}`;
  return { reason: blocker.reason, message, remedies: [fix('Fix that, and try again.')] };
}

function dryRunSession(session: Session): Session {
  return {
    ...session,
    kube: (machine, work) => session.kube(machine, (client) => work(withDryRun(client))),
    tunnelledKube: (machine, work) => session.tunnelledKube(machine, (client) => work(withDryRun(client))),
    anyKube: (ask, work) => session.anyKube(ask, (client) => work(withDryRun(client))),
  };
}

function withStorageChecked({ metadata, status }: TalosOperation, now: number): OperationStatus {
  const storageCheck = { time: new Date(now).toISOString(), generation: metadata.generation };
  return { ...status, ...(status.keyRotation && { keyRotation: { ...status.keyRotation, storageCheck } }) };
}

/** Renders each node's config for the stage Accepting, without sending it, and returns the first failure. */
async function unrenderable(shell: Shell, observed: Observed): Promise<Blocker | undefined> {
  const { operation, machines } = withoutSetAside(observed.observation);
  const actor: Actor = { ...shell, observed, owner: operation.metadata.uid, deadline: 0, time: shell.memory.time };
  const targets = targetsOfOperation(operation);
  const join = JOIN_TARGETS.filter((target) => targets.includes(target));
  const renderersFor = (change: ConfigChange) =>
    Promise.all(engineTracks(operation).map((track) => track.renderer(actor, change)));
  const renderers = {
    worker: await renderersFor({ stage: 'Accepting', join }),
    controlplane: await renderersFor({ stage: 'Accepting', position: 'Add', join }),
  };
  for (const machine of machines) {
    const { name, role, talos } = machine;
    if (!talos.known) continue;
    const active = await readingOf(() => shell.session.talos(machine, (client) => client.configuration('active')));
    if (!active.known) continue;
    const options = { talosVersion: talos.value.version, where: `the config of ${name}` };
    try {
      renderers[role].reduce((config, render) => render?.(config, options) ?? config, active.value.config.expose());
    } catch (error) {
      return { reason: 'ConfigurationRefused', message: messageOf(error), machines: [name] };
    }
  }
  return undefined;
}
