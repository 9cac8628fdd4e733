import type { Effect } from '../../rotation/decision.ts';
import type { ListedMachine } from '../machines.ts';
import type { HookAnswer } from '../ports.ts';
import { rememberAbandoned } from '../repair/abandoned.ts';
import type { Actor } from './actor.ts';
import { applyConfig, revertConfig } from './apply.ts';
import { EffectRefusedError, outcomeOf } from './effect-error.ts';
import { askHook } from './evacuation.ts';
import { restartKubelet } from './kubelet.ts';
import { resetAuthentication, restartOwner } from './kubernetes.ts';
import { cordon, drain, forfeitLeadership, reboot, uncordon } from './roll.ts';
import { publishRootCaBundle, removeRootCaBundle } from './root-ca.ts';
import { complete, replaceBundle, writeRecord } from './store.ts';

/**
 * Does one effect. Resolves when it is done for certain, with what the evacuation hook answered where it was asked;
 * whatever it throws is classified by `outcomeOf`.
 */
export async function act(actor: Actor, effect: Effect): Promise<HookAnswer | undefined> {
  if (effect.kind === 'evacuate' || effect.kind === 'readmit')
    return askHook(actor, machineOf(actor, effect.machine), effect.kind);
  await change(actor, effect);
  return undefined;
}

async function change(actor: Actor, effect: Exclude<Effect, { readonly kind: 'evacuate' | 'readmit' }>): Promise<void> {
  switch (effect.kind) {
    case 'update-status':
    case 'enter-stage':
      // The status is all there is to it, and the report writes it.
      return;
    case 'write-record':
      return writeRecord(actor, effect.targets);
    case 'apply-config':
      return applyConfig(actor, machineOf(actor, effect.machine), effect);
    case 'apply-configs':
      return applyAll(actor, effect);
    case 'revert-config':
      return revertConfig(actor, machineOf(actor, effect.machine), effect.to);
    case 'cordon':
      return cordon(actor, machineOf(actor, effect.machine));
    case 'drain':
      return drain(actor, machineOf(actor, effect.machine));
    case 'forfeit-leadership':
      return forfeitLeadership(actor, machineOf(actor, effect.machine));
    case 'reboot':
      return reboot(actor, machineOf(actor, effect.machine));
    case 'uncordon':
      return uncordon(actor, machineOf(actor, effect.machine));
    case 'replace-bundle':
      return replaceBundle(actor);
    case 'reset-authentication':
      return resetAuthentication(actor, effect.uid);
    case 'restart-kubelet':
      return restartKubelet(actor, machineOf(actor, effect.machine));
    case 'publish-root-ca-bundle':
      return publishRootCaBundle(actor);
    case 'remove-root-ca-bundle':
      return removeRootCaBundle(actor);
    case 'restart-workload':
      return restartOwner(actor, effect.owner);
    case 'complete':
      return complete(actor);
    case 'abandon':
      return abandon(actor, effect);
    default:
      throw new EffectRefusedError(`${effect.kind} belongs to another operation type`);
  }
}

/** Machine that an effect is sent to, for messages and for the in-flight note; absent where it is none. */
export function machineNameOf(effect: Effect): string | undefined {
  return 'machine' in effect ? effect.machine : undefined;
}

async function applyAll(actor: Actor, effect: Extract<Effect, { kind: 'apply-configs' }>): Promise<void> {
  const results = await Promise.allSettled(
    effect.machines.map((name) => applyConfig(actor, machineOf(actor, name), effect)),
  );
  const failures = results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
  if (failures.length === 0) return;
  // One that may still land decides, whatever the others said: the batch is noted as in flight until it cannot.
  throw failures.find((each) => outcomeOf(each) === 'unknown') ?? failures[0];
}

/** Every step may be done twice, and all are retried together. Only who has left the cluster needs no pods back. */
async function abandon(
  actor: Actor,
  { uncordon: names, keepsRecord }: Extract<Effect, { kind: 'abandon' }>,
): Promise<void> {
  const { machinesIncomplete } = actor.observed.observation;
  for (const name of names) {
    const machine = actor.observed.machines.find((each) => each.name === name);
    if (machine !== undefined) await uncordon(actor, machine);
    else if (machinesIncomplete !== undefined)
      throw new Error(`${name} may still be cordoned and cannot be uncordoned: ${machinesIncomplete}`);
  }
  if (keepsRecord === true) return;
  await rememberAbandoned(actor);
  await actor.ports.store.removeRecord();
}

/** The listed machine of that name. Refuses the effect if it has left the cluster. */
export function machineOf(actor: Actor, name: string): ListedMachine {
  const machine = actor.observed.machines.find((each) => each.name === name);
  if (machine === undefined) throw new EffectRefusedError(`${name} is no longer in the node list; nothing was sent`);
  return machine;
}
