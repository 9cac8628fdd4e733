import {
  type KeyRotationSpec,
  type KeyRotationStatus,
  type KeyStep,
  type KeyTarget,
  keyTargetsOf,
  type Reason,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { type Context, DEFAULT_SETTINGS, isKnown, type KnownMachine, type Settings } from '../context.ts';
import type { Decision, Effect, StatusPatch } from '../decision.ts';
import type { Observation } from '../observation.ts';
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

/** What every key decision is made from. */
export interface KeyContext {
  readonly observation: KeyObservation;
  /** For the gates, quiescence and hold that all rotations share. To them, this rotation changes no CA. */
  readonly shared: Context;
  readonly spec: KeyRotationSpec;
  readonly status: KeyRotationStatus;
  readonly step: KeyStep;
  readonly targets: readonly KeyTarget[];
  readonly record: KeyRecord | undefined;
  readonly nodes: readonly KeyNode[];
}

/** A decision, or `undefined` if this rule has nothing to do. */
export type KeyRule = (context: KeyContext) => Decision | undefined;

/** The key part of an operation's status, also before its first write. */
export function keyStatusOf({ spec, status }: TalosOperation): KeyRotationStatus {
  return status.keyRotation ?? { targets: [...keyTargetsOf(spec.keyRotation)], applied: [], inFlight: [], history: [] };
}

/** Derives the context from one observation. */
export function keyContextOf(observation: Observation, settings: Settings = DEFAULT_SETTINGS): KeyContext {
  if (!isKeyObservation(observation)) throw new TypeError('a key rotation needs an observation of the keys');
  const { operation } = observation;
  const status = keyStatusOf(operation);
  const { applied, inFlight, stageStartedAt } = status;
  const { stage, caRotation } = operation.status;
  const record = observation.record.known ? observation.record.value : undefined;
  return {
    observation,
    shared: {
      observation,
      settings,
      stage: stage === 'Rewriting' ? 'Issuing' : stage,
      status: { ...caRotation, applied, inFlight, stageStartedAt },
      targets: [],
      material: {},
    },
    spec: operation.spec.keyRotation ?? {},
    status,
    step: status.step ?? 'Add',
    targets: record?.targets ?? status.targets,
    record,
    nodes: observation.machines.filter(isRead),
  };
}

function isRead(machine: KeyMachine): machine is KeyNode {
  return isKnown(machine) && machine.keys.known;
}

/** The first answer of these rules or gates. */
export function firstOf<T>(
  rules: readonly ((context: KeyContext) => T | undefined)[],
  context: KeyContext,
): T | undefined {
  for (const rule of rules) {
    const answer = rule(context);
    if (answer !== undefined) return answer;
  }
  return undefined;
}

type Act = Extract<Decision, { kind: 'act' }>;

/** The decision to perform an effect. */
export function acting(effect: Effect, reason: Reason, message: string, after: StatusPatch = {}): Act {
  return { kind: 'act', effect, reason, message, after };
}

/** The decision to perform a key effect that its own description explains. */
export function perform(effect: KeyEffect, reason: Reason, after: StatusPatch = {}): Act {
  return acting(effect, reason, wordsForKeyEffect(effect), after);
}
