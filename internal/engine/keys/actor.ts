import type { KubeClient } from '../../../pkg/kube/index.ts';
import type { StatusPatch } from '../../rotation/decision.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import type { Route } from '../../rotation/keys/route.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import { wallDate } from '../../rotation/wall-time.ts';
import { readKeyRecord, type StoredKeyRecord } from '../../store/key-record.ts';
import type { Actor } from '../act/actor.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import { viaAny } from '../observe/kubernetes.ts';
import type { EffectResult } from '../track.ts';

/** What the engine needs to perform an action, plus the observed state of the key rotation. */
export interface KeyActor extends Actor {
  readonly context: KeyContext;
}

/** Adds the observed state of the key rotation to the context of an action. */
export function keyActorOf(actor: Actor): KeyActor {
  return { ...actor, context: keyContextOf(actor.observed.observation) };
}

/** Reads the key rotation record again, just before its keys are used. Throws if the record is missing. */
export async function storedRecord({ ports, observed }: KeyActor): Promise<StoredKeyRecord> {
  const record = await readKeyRecord(ports.store, observed.state.bundle);
  if (record === undefined) throw new EffectRefusedError('keyrotation.yaml is missing; nothing was changed');
  return record;
}

/** The encryption config for each step of the rotation. Throws if the encryption key is not a target. */
export function routeOf({ context }: KeyActor): Route {
  const route = context.record?.encryption?.route;
  if (route === undefined) throw new EffectRefusedError('this rotation does not change the encryption key');
  return route;
}

/** Runs work that is safe to repeat through the first API server that completes it. */
export async function viaAnyServer<T>(
  { session, context }: KeyActor,
  work: (client: KubeClient) => Promise<T>,
): Promise<T> {
  const reading = await viaAny({ session, ask: context.nodes }, work);
  if (!reading.known) throw new Error(reading.message);
  return reading.value;
}

/** The current time on the operation's clock, in the ISO 8601 format that the status uses. */
export function nowOf({ time, observed }: KeyActor): string {
  return new Date(time.now(observed.observation.operation)).toISOString();
}

/** The date of a check in the report. Unlike `nowOf`, it includes the time that the host has slept. */
export function dateOf({ time, observed: { observation } }: KeyActor): string {
  return wallDate({ now: time.now(observation.operation), aheadMs: observation.aheadMs });
}

/** The result of a check that passed, for the audit log and the report. */
export function passed(actor: KeyActor, check: string, message: string, patch: StatusPatch): EffectResult {
  const others = (actor.context.status.evidence ?? []).filter((each) => each.check !== check);
  return { found: message, patch: { ...patch, evidence: [...others, { check, time: dateOf(actor), message }] } };
}
