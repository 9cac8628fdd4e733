import type { OperationStatus } from '../../api/v1alpha1/index.ts';
import { decide } from '../rotation/ca/decide.ts';
import type { StatusPatch } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import { act } from './act/act.ts';
import { observe } from './observe/observe.ts';
import { type OperationType, patched } from './operation-type.ts';

/** The rotation of certificate authorities, as the reconcile loop runs it. */
export const caRotationType: OperationType = {
  observe,
  decide,
  async act(actor, effect, { caRotation: { evacuation } }) {
    const answer = await act(actor, effect);
    if (answer === undefined) return {};
    return { found: answer.found, patch: evacuation === undefined ? {} : { evacuation: { ...evacuation, answer } } };
  },
  unmark: (mark) => (isFirstRequest(mark) ? REBOOT_MARKER_GONE : {}),
  report({ operation: { status }, observation, patch, stage, now }) {
    const caRotation = patched(stage === status.stage ? status.caRotation : entered(status, now), patch);
    const names = namesOf(status, observation);
    return { caRotation: names === undefined ? caRotation : { ...caRotation, ...names } };
  },
};

/** A reboot that was certainly not taken is asked for anew, through every gate again. */
const REBOOT_MARKER_GONE: StatusPatch = {
  etcdRebooting: undefined,
  etcdRebootBootID: undefined,
  etcdRebootSince: undefined,
};

/** Whether a reboot is asked for the first time: a refused repetition says nothing of the request before it, which may have been heard. */
function isFirstRequest(mark: StatusPatch | undefined): boolean {
  return mark?.etcdRebooting !== undefined;
}

/** What a new stage starts with: nobody was told anything yet in it. */
function entered(status: OperationStatus, now: string): OperationStatus['caRotation'] {
  return { ...status.caRotation, stageStartedAt: now, etcdRestarted: [] };
}

/** Frozen with the first look at the record: one that says something else later is found out by comparing with these. */
function namesOf(status: OperationStatus, { store }: Observation): Partial<OperationStatus['caRotation']> | undefined {
  if (store.material === undefined || status.caRotation.certificates.length > 0) return undefined;
  const entries = Object.entries(store.material) as [
    keyof typeof store.material,
    NonNullable<(typeof store.material)['talos']>,
  ][];
  return {
    targets: entries.map(([name]) => name),
    certificates: entries.map(([name, material]) => ({
      name,
      old: material.old.fingerprint,
      new: material.new.fingerprint,
    })),
  };
}
