import {
  type KeyRotationSpec,
  type KeyRotationStatus,
  type KeyStep,
  type KeyTarget,
  keyTargetsOf,
  type Reason,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { type Context, isKnown, type KnownMachine } from '../context.ts';
import type { Act, Decision, StatusPatch } from '../decision.ts';
import { act } from '../decision.ts';
import { type KeyEffect, wordsForKeyEffect } from './effects.ts';
import {
  isKeyObservation,
  type KeyMachine,
  type KeyObservation,
  type KeyRecord,
  type NodeKeys,
} from './observation.ts';

/** A control plane whose config was read. */
export type KeyNode = KnownMachine & { readonly keys: { readonly known: true; readonly value: NodeKeys } };

/** The input from which Ichor chooses a key rotation's next step. */
export interface KeyContext {
  readonly observation: KeyObservation;
  /** The context of the whole operation. */
  readonly shared: Context;
  readonly spec: KeyRotationSpec;
  readonly status: KeyRotationStatus;
  readonly step: KeyStep;
  readonly targets: readonly KeyTarget[];
  readonly record: KeyRecord | undefined;
  readonly nodes: readonly KeyNode[];
}

/**
 * A rule of a key rotation. It returns what to do next (act, wait or block), or `undefined` if it has nothing to do.
 */
export type KeyRule = (context: KeyContext) => Decision | undefined;

/** The key part of an operation's status, also before its first write. */
export function keyStatusOf({ spec, status }: TalosOperation): KeyRotationStatus {
  return status.keyRotation ?? { targets: [...keyTargetsOf(spec.keyRotation)], applied: [], inFlight: [], history: [] };
}

/**
 * Derives the key rotation's context from the operation's. It lists only control planes, because workers hold neither
 * the encryption key nor the service-account key.
 */
export function keysOf(shared: Context): KeyContext {
  const known = views.get(shared);
  if (known !== undefined) return known;
  if (!isKeyObservation(shared.observation)) throw new TypeError('a key rotation needs an observation of the keys');
  const { operation, record: reading } = shared.observation;
  const machines = shared.observation.machines.filter(({ role }) => role === 'controlplane');
  const status = keyStatusOf(operation);
  const record = reading.known ? reading.value : undefined;
  const view: KeyContext = {
    observation: { ...shared.observation, machines },
    shared,
    spec: operation.spec.keyRotation ?? {},
    status,
    step: status.step ?? 'Add',
    targets: record?.targets ?? status.targets,
    record,
    nodes: machines.filter(isRead),
  };
  views.set(shared, view);
  return view;
}

const views = new WeakMap<Context, KeyContext>();

function isRead(machine: KeyMachine): machine is KeyNode {
  return isKnown(machine) && machine.keys.known;
}

/** Tells the engine to perform a key rotation action, with the action's description as the message. */
export function perform(effect: KeyEffect, reason: Reason, after: StatusPatch = {}): Act {
  return act(effect, reason, wordsForKeyEffect(effect), { after });
}
