import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import { unrecovered } from '../broken.ts';
import {
  askNodes,
  type Context,
  controlPlanes,
  firstOf,
  isKnown,
  type KnownMachine,
  waitedSince,
  workers,
} from '../context.ts';
import { act, type Blocker, blockedBy, type Decision, waitFor } from '../decision.ts';
import { mayRestartEtcd } from '../etcd-restart.ts';
import { etcdKeepsQuorum } from '../gates/etcd-keeps-quorum.ts';
import { everyMachineKnown } from '../gates/every-machine-known.ts';
import { TAKING_BACK } from '../gates/index.ts';
import { sinceLastChange } from '../hold.ts';
import { kubeletRestart } from '../kubelet-restart.ts';
import { CONFIG_STAGES, type TargetMaterial } from '../observation.ts';
import { remember } from '../pass.ts';
import { apiServerUnclear } from '../proof.ts';
import { awaitLostReply, mayStillLand } from '../quiescence.ts';
import { readmit } from '../reboot/evacuation.ts';
import { mayAdviseReboot } from '../reboot/quorum.ts';
import { awaitRestarts } from '../restart.ts';
import { mayStayPublished, unpublishNewCas } from './abandoned-authentication.ts';
import { caImpact, furthestConfig, issuingNewCa } from './behind.ts';
import { mayHoldBundle, rootCaBundleRemoved } from './stages/root-ca-bundle.ts';
import { saving, unsavedRollbacks, unsavedText } from './unsaved-rollback.ts';

/**
 * Removes the new CAs from the nodes and pods. The CAs stay if they come from another operation's rotation record and
 * this operation is still in Pending.
 */
export function rollBack(context: Context): Decision | undefined {
  if (context.stage === 'Pending' && context.observation.store.adoptedFrom !== undefined) return undefined;
  const late = context.status.inFlight.find((call) => mayStillLand(context, call));
  if (late !== undefined) return awaitLostReply(context, late);
  return (
    takeBack(context) ?? readmit(context) ?? restoreRootCa(context) ?? unpublishNewCas(context, isPatient(context))
  );
}

/** Removes the root CA bundle. If the Kubernetes API stays unavailable, the last message says how to do it by hand. */
function restoreRootCa(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.rootCaBundle;
  if (context.stage === 'Pending' || reading === undefined) return undefined;
  if (reading.known) return rootCaBundleRemoved(context);
  if (!mayHoldBundle(context) || !isPatient(context)) return undefined;
  return waitFor({ reason: 'RemovingRootCABundle', message: `kube-root-ca.crt: ${reading.message}` });
}

const BUNDLE_LEFT =
  'the root CA bundle could not be removed: run kubectl delete validatingadmissionpolicybinding,validatingadmissionpolicy ichor-root-ca-bundle';

/** Rolls back one node and one stage at a time. A node that stays unreachable is named in the last message. */
function takeBack(context: Context): Decision | undefined {
  // Nothing can be rolled back without the rotation record, which alone says which CAs are new. The record is missing
  // if Ichor crashed just after removing it.
  if (context.observation.store.material === undefined) return undefined;
  const machine = furthest(context) ?? strandedWorker(context);
  const isBroken = machine !== undefined && context.cutOff?.has(machine.name) === true;
  const restarting = awaitRestarts(context, isBroken ? [machine] : []);
  if (restarting !== undefined) return askNodes(context, (node) => hurried(context, node)) ?? restarting;
  if (machine === undefined) {
    // Wait for nodes that still trust a new CA, and for unreadable nodes, which may have any config.
    const left =
      stillTrusting(context)?.blocker ??
      everyMachineKnown(context) ??
      saving(unsavedRollbacks(context)) ??
      recovering(context);
    return left === undefined ? undefined : patiently(context, left);
  }
  const to = furthestConfig(context, machine) === 'Accepting' ? 'Before' : 'Accepting';
  const back = { ...context, stage: STAGE_OF[to] };
  const blocker =
    firstOf(TAKING_BACK, askingOthers(context, machine)) ??
    (mayRestartEtcd(back, machine) ? etcdKeepsQuorum(context) : undefined) ??
    (to === 'Before' ? stillIssuing(context) : undefined) ??
    (to === 'Before' && machine.role === 'worker' ? planeStillTrusting(context) : undefined) ??
    (to === 'Before' ? stillLoading(context, machine) : undefined) ??
    (isBroken ? undefined : apiServerUnclear(context, machine));
  if (blocker !== undefined) {
    return patiently(context, { ...blocker, message: `rolling back: ${blocker.message}` });
  }
  const message =
    furthestConfig(context, machine) === 'Before'
      ? `${machine.name}: its apid copied the new CA from a control plane; adding and removing it to refresh apid`
      : `${machine.name}: rolling back to the old CAs`;
  const applied = remember(back, context.status.applied, machine, caImpact(back, machine));
  return act({ kind: 'revert-config', machine: machine.name, to }, 'Reverting', message, { mark: { applied } });
}

/** No control plane is skipped but the one that is rolled back, even if a broken one is at an earlier stage. */
function askingOthers(context: Context, machine: KnownMachine): Context {
  const skipped = [machine, ...workers(context)].map(({ name }) => name).filter((name) => context.cutOff?.has(name));
  return { ...context, cutOff: new Set(skipped) };
}

function recovering(context: Context): Blocker | undefined {
  const [node] = unrecovered(context);
  return node && reverting(node, `${node.name} is rolled back, and is not healthy yet`);
}

/**
 * Waits a limited time for a node that delays the rollback. The abort then ends without that node, or blocks if the new
 * keys are still needed.
 */
function patiently(context: Context, blocker: Blocker): Decision | undefined {
  if (isPatient(context)) return waitFor(blocker);
  const why = whyKept(context);
  if (why === undefined) return undefined;
  return blockedBy({ ...blocker, message: `${blocker.message}; the new keys are kept, because ${why}` });
}

/** Why the abort must keep the rotation record, which has the only copy of the new keys. */
function whyKept(context: Context): string | undefined {
  if (mayIssue(context)) return 'a node may still issue certificates with them';
  if (context.stage !== 'Pending' && !controlPlanes(context).some(isKnown))
    return 'no control plane answers, and they may be further along than the stored status';
  const trusting = furthest(context) ?? stillTrusting(context)?.machine;
  return trusting === undefined ? undefined : `${trusting.name} still trusts their CA`;
}

/** Whether any node may issue certificates from a new CA. */
function mayIssue(context: Context): boolean {
  const known = context.observation.machines.filter(isKnown);
  if (known.some((machine) => CONFIG_STAGES.indexOf(furthestConfig(context, machine)) >= ISSUING)) return true;
  return stillIssuing(context) !== undefined;
}

const ISSUING = CONFIG_STAGES.indexOf('Issuing');

/** Whether the abort still waits. The wait starts at the deletion or the last apply, whichever is later. */
function isPatient(context: Context): boolean {
  const sinceDeletion = waitedSince(context, context.observation.operation.metadata.deletionTimestamp);
  return Math.min(sinceDeletion, sinceLastChange(context)) < context.settings.abandonPatienceMs;
}

/** Blocks while any node may serve a certificate from a new CA, because the others must keep trusting that CA. */
function stillIssuing(context: Context): Blocker | undefined {
  const serving = askNodes(context, (node) => {
    const title = issuingNewCa(context, node)?.title;
    return title ? reverting(node, `${node.name} still serves a certificate from the new ${title}`) : undefined;
  });
  if (serving !== undefined || !isAtLeast(context.stage, 'Issuing')) return serving;
  // A control plane that has not saved its rollback from Issuing would issue again after its next boot.
  const unsaved = unsavedRollbacks(context).filter(
    (node) => node.role === 'controlplane' && furthestConfig(context, node) === 'Accepting',
  );
  return everyMachineKnown(context) ?? saving(unsaved);
}

function reverting({ name }: KnownMachine, message: string): Blocker {
  return { reason: 'Reverting', message, machines: [name] };
}

/**
 * Finds a node that has the old config and still trusts a new CA. It reuses the check of the Dropping stage, with the
 * old and new CA swapped.
 */
function stillTrusting(context: Context): { readonly machine: KnownMachine; readonly blocker: Blocker } | undefined {
  for (const machine of context.observation.machines.filter(isKnown)) {
    for (const target of context.targets.filter((each) => each.concerns === 'all' || machine.role === 'controlplane')) {
      const material = context.material[target.name];
      if (material === undefined || keepsTrusting(context, machine, material)) continue;
      const { pki } = machine.talos.value;
      if (!Object.values(pki).flat().includes(material.new.fingerprint)) continue;
      const opposite = { old: material.new, new: material.old };
      const found = target.prove({ pki, role: machine.role, stage: 'Dropping', material: opposite });
      if (found !== undefined) return { machine, blocker: reverting(machine, `${machine.name}: ${found}`) };
    }
  }
  return undefined;
}

/** Whether a node trusted the new CA before the rotation, through its own config or through a control plane's trustd. */
function keepsTrusting(context: Context, { name, role, talos }: KnownMachine, material?: TargetMaterial): boolean {
  if (material?.acceptedBy === undefined) return false;
  const { acceptedBy } = material;
  const isCopied = role === 'worker' && talos.value.pki.talosAccepted.includes(material.new.fingerprint);
  return (
    acceptedBy.includes(name) || (isCopied && controlPlanes(context).some((each) => acceptedBy.includes(each.name)))
  );
}

/**
 * Blocks while a rolled-back control plane still trusts a new CA. A worker's apid copies its accepted CAs from a
 * control plane when its config changes, and keeps them for hours.
 */
function planeStillTrusting(context: Context): Blocker | undefined {
  const found = stillTrusting(context);
  return found?.machine.role === 'controlplane' ? found.blocker : undefined;
}

/**
 * Finds a worker whose apid copied the new CA although its own config never had it, as happens after a new token or a
 * reboot. apid fetches the CAs again only when the config changes, so the worker gets the Accepting config once.
 */
function strandedWorker(context: Context): KnownMachine | undefined {
  if (planeStillTrusting(context) !== undefined) return undefined;
  const issuer = context.material.talos?.new.fingerprint;
  return workers(context)
    .filter(isKnown)
    .filter(
      (worker) =>
        worker.talos.value.standing.talos.stage === 'Before' && !keepsTrusting(context, worker, context.material.talos),
    )
    .filter(({ talos }) => talos.value.pki.talosAccepted.some((ca) => ca === issuer))
    .find(({ name }) => !context.status.applied.some((each) => each.machine === name && each.stage === 'Pending'));
}

/**
 * Blocks until a worker has loaded the config that accepts the new Talos CA. Talos merges configs that arrive in quick
 * succession, so an earlier rollback would look like no change, and apid would not refresh its CAs.
 */
function stillLoading({ material }: Context, node: KnownMachine): Blocker | undefined {
  const issuer = material.talos?.new.fingerprint;
  const { talosAccepted, talosRootAccepted } = node.talos.value.pki;
  const isLoading = issuer !== undefined && talosAccepted.includes(issuer) && !talosRootAccepted.includes(issuer);
  return node.role === 'worker' && isLoading
    ? reverting(node, `${node.name} has not loaded its config yet`)
    : undefined;
}

/** The node whose config is at the latest stage. Control planes come first, and a broken node before its peers. */
function furthest(context: Context): KnownMachine | undefined {
  const known = context.observation.machines.filter(isKnown);
  const stageOf = (machine: KnownMachine) => CONFIG_STAGES.indexOf(furthestConfig(context, machine));
  const most = Math.max(0, ...known.map(stageOf));
  const ahead = most === 0 ? [] : known.filter((machine) => stageOf(machine) === most);
  return ahead.find(({ name, role }) => role === ahead[0]?.role && context.cutOff?.has(name)) ?? ahead[0];
}

/** Maps the config that a node is rolled back to onto the stage that the status records for that apply. */
const STAGE_OF = { Before: 'Pending', Accepting: 'Accepting' } as const;

/** Speeds up the replacement of kube-apiserver on a rolled-back node, as the rollout does on an updated one. */
function hurried(context: Context, machine: KnownMachine): Decision | undefined {
  const stage = furthestConfig(context, machine) === 'Before' ? 'Pending' : 'Accepting';
  return machine.role === 'worker' ? undefined : kubeletRestart({ ...context, stage, tracks: [] }, machine);
}

/**
 * Names the nodes that may keep the new CAs because the rotation record is gone and nothing could be rolled back. It
 * finds them by the fingerprints in the status.
 */
function leftWithoutRecord({ observation, status }: Context): string[] {
  if (observation.store.material !== undefined || status.certificates.length === 0) return [];
  const holders = observation.machines.filter(({ talos }) => {
    if (!talos.known) return true;
    const held: unknown[] = Object.values(talos.value.pki).flat();
    return status.certificates.some((each) => held.includes(each.new));
  });
  if (holders.length === 0) return [];
  const names = holders.map(({ name }) => name).join(', ');
  return [
    `the record is gone, so the new ones may stay on ${names}: restore it and rotate again, or remove them manually`,
  ];
}

/** What the rollback could not undo. Every reachable node is rolled back, or the abort would not have ended. */
export function leftovers(context: Context): string[] {
  const { machines, machinesIncomplete, store } = context.observation;
  const keeping = machines.filter((machine) => !isKnown(machine)).map(({ name }) => name);
  const unlisted = machinesIncomplete === undefined ? [] : ['nodes that could not be listed'];
  const kept = store.material === undefined ? [] : [...keeping, ...unlisted];
  return [
    ...(kept.length === 0 ? [] : [`${kept.join(', ')} may still trust the new ones`]),
    ...unsavedRollbacks(context).map(unsavedText),
    ...unrecovered(context).map(
      (node) =>
        `${node.name} has not recovered since its rollback${mayAdviseReboot(context, node) ? ': reboot it' : ''}`,
    ),
    ...leftWithoutRecord(context),
    ...(mayHoldBundle(context) ? [BUNDLE_LEFT] : []),
    ...mayStayPublished(context),
  ];
}
