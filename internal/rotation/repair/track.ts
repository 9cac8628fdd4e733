import { rootCaBundleRemoved } from '../ca/stages/root-ca-bundle.ts';
import { RESTARTS_NOTHING } from '../ca/targets/repair.ts';
import { askNodes, type Context, controlPlanes, firstOf, isKnown, type KnownMachine, waitedSince } from '../context.ts';
import { act, type Blocker, blockedBy, type Decision, waitFor } from '../decision.ts';
import { apiServersReady } from '../gates/api-servers-ready.ts';
import { etcdIsWhole } from '../gates/etcd-is-whole.ts';
import { noOtherOperation } from '../gates/no-other-operation.ts';
import { nothingStaged } from '../gates/nothing-staged.ts';
import { hold, sinceLastChange, unreadable } from '../hold.ts';
import { restartKubelet } from '../kubelet-restart.ts';
import { nodesApproved } from '../membership/approvals.ts';
import { apply } from '../pass.ts';
import { unproved } from '../proof.ts';
import { quiescence } from '../quiescence.ts';
import { readmit } from '../reboot/evacuation.ts';
import { rebooting } from '../reboot/rebooting.ts';
import { roll } from '../reboot/roll.ts';
import type { BootChange, Track } from '../track.ts';
import { isCutOffByDrift, needingReboot, servesEtcdAndApi, usesRevoked } from './drift.ts';
import { jointReboot } from './joint-reboot.ts';
import { refreshKubelets } from './kubelets.ts';
import { AUTHENTICATION, oldPublishedCas } from './leftovers.ts';
import { awaitLegacyCalls, legacyStatus } from './legacy.ts';
import { repairOf, secretDriftsOf } from './model.ts';
import { objectionText, unknownValues } from './objections.ts';
import { recordKept } from './record.ts';
import { appliedInBoot, change, LOAD_MS, loadingOn, unrendered } from './restore.ts';

/** Brings the nodes back to the bundle. It replaces no secret, and does all of its work in Accepting. */
export const repairTrack: Track = {
  record: () => ({ targets: [], exists: false, isSaved: true, verification: 'passed' }),
  restartsApiServer: () => true,
  preflight: (context) =>
    noOtherOperation(context) ?? unread(context) ?? nodesApproved(context) ?? refusal(objectionText(context)),
  prepare: awaitLegacyCalls,
  enter: (context, stage) =>
    stage === 'Accepting'
      ? { reason: 'StageProved', message: 'bringing the nodes back to the bundle', after: legacyStatus(context) }
      : undefined,
  alongside: (context) =>
    firstOf(
      [repairable, recordKept, revokeEarly, loaded, reconnect, rejoinKubelet, jointReboot, rebootDown, refreshKubelets],
      context,
    ),
  change(context, node) {
    const due = change(context, node);
    return due && { ...due, before: unstaged };
  },
  bootChange,
  unrendered,
  stageGates: [],
  settle: (context) => firstOf([revokeTokens, resetAuthentication, rootCaBundleRemoved], context),
  conclude: () => undefined,
  outcome(context) {
    const skipped = needingReboot(context).map(({ name }) => name);
    const result = repairOf(context).withOldKeys?.length
      ? 'every node matches the bundle, except for an encryption key, or a name for it, that ichor config apply removes'
      : 'every node matches the bundle';
    return `${result}${skipped.length === 0 ? '' : `; to finish, reboot one at a time: ${skipped.join(', ')}`}`;
  },
  abort(context) {
    const late = quiescence(context) ?? rebooting(context);
    // An aborted repair undoes nothing, so a node that never comes back need not block the abort.
    return late === undefined || late.kind === 'blocked' ? readmit(context) : late;
  },
};

function refusal(message: string | undefined): Blocker | undefined {
  return message === undefined ? undefined : { reason: 'RepairRefused', message };
}

function unread(context: Context): Blocker | undefined {
  const { unread: failures } = repairOf(context);
  const node = context.observation.machines.find(({ name }) => failures.has(name));
  return (
    node && {
      reason: 'MachineUnknown',
      message: `cannot read the secrets of ${node.name}: ${failures.get(node.name)}`,
      subject: { node: node.name },
    }
  );
}

function repairable(context: Context): Decision | undefined {
  const unfit = context.observation.machines
    .filter(isKnown)
    .find((node) => node.talos.value.unfit !== undefined && change(context, node) !== undefined);
  const problem =
    objectionText(context, unknownValues) ??
    (unfit && `the config of ${unfit.name} cannot be changed: ${unfit.talos.value.unfit}`);
  const blocker = unread(context) ?? nodesApproved(context) ?? refusal(problem);
  return blocker && hold(context, blocker);
}

/** Waits until every node has loaded the CAs that it was just sent, so that nothing else is sent meanwhile. */
function loaded(context: Context): Decision | undefined {
  const node = context.observation.machines.filter(isKnown).find((each) => loadingOn(context, each).length > 0);
  return (
    node &&
    waitFor({
      reason: 'ProvingMachine',
      message: `${node.name} has not loaded the new config yet`,
      subject: { node: node.name },
    })
  );
}

/**
 * Repairs the nodes that a revoked CA has cut off from the cluster. They go first and pass fewer gates, because the
 * cluster cannot be healthy without them.
 */
function reconnect(context: Context): Decision | undefined {
  const known = context.observation.machines.filter(isKnown);
  const node = known.find((each) => isCutOffByDrift(context, each) || usesRevoked(context, each, RESTARTS_NOTHING));
  if (node === undefined) return undefined;
  if (!isCutOffByDrift(context, node)) return apply(context, [node]);
  const isAffected = (each: KnownMachine): boolean =>
    isCutOffByDrift(context, each) ||
    repairOf(context).record.rebootIfDown.includes(each.talos.value.bootId) ||
    bootChange(context, each)?.isDown === true ||
    (appliedInBoot(context, each) !== undefined && unproved(context, each) !== undefined);
  const cutOff = new Set(known.filter(isAffected).map(({ name }) => name));
  const planes = controlPlanes(context);
  // If the other control planes are no majority, they cannot become healthy before this repair.
  const canBeHealthy = planes.filter(({ name }) => !cutOff.has(name)).length * 2 > planes.length;
  const gates =
    canBeHealthy && context.observation.machinesIncomplete === undefined ? [etcdIsWhole, apiServersReady] : [];
  const blocker = firstOf(gates, { ...context, cutOff });
  return blocker === undefined ? apply(context, [node]) : hold(context, blocker);
}

/**
 * Restarts the kubelet of a repaired node that stays NotReady. The kubelet may have had its certificate signed by a
 * control plane that was still on the revoked CA. Talos discards such a certificate when the kubelet starts.
 */
function rejoinKubelet(context: Context): Decision | undefined {
  if (waitedSince(context, context.status.applied.at(-1)?.appliedAt) < LOAD_MS) return undefined;
  return askNodes(context, (machine) => {
    const { name, node } = machine;
    const own = appliedInBoot(context, machine);
    if (own?.leftBehind !== true || own.kubeletRestarted || !node.known || node.value?.ready !== false)
      return undefined;
    return restartKubelet(
      context,
      name,
      own,
      `${name} is not Ready: restarting its kubelet to request a new certificate`,
    );
  });
}

/** Reboots a control plane that cannot recover without a reboot. The rollout would otherwise wait for it forever. */
function rebootDown(context: Context): Decision | undefined {
  const planes = controlPlanes(context).filter(isKnown);
  return planes.some((node) => bootChange(context, node)?.isDown) ? roll(context) : undefined;
}

function bootChange(context: Context, node: KnownMachine): BootChange | undefined {
  if (node.role === 'worker' || context.observation.operation.spec.repair?.skipReboots) return undefined;
  const due = needingReboot(context);
  // Do not reboot a node whose config still has the revoked etcd CA, because it would load that CA again.
  if (!due.includes(node) || node.talos.value.standing.etcd.stage === 'Foreign') return undefined;
  const down = due.filter((each) => !servesEtcdAndApi(each));
  const isMinority = down.length === 1 || down.length * 2 < controlPlanes(context).length;
  return { what: "the bundle's etcd CA", blocker: nothingStaged(context), isDown: isMinority && down.includes(node) };
}

/**
 * Revokes old tokens without waiting for a healthy cluster, because one that a snapshot restored can obtain node
 * certificates.
 */
function revokeEarly(context: Context): Decision | undefined {
  const { oldTokenIds } = repairOf(context);
  // Up to Talos 1.12, a control plane with a stale token would create its Secret again.
  const isRecreated = secretDriftsOf(context).some(
    ({ machine, bootstrapTokenId }) => bootstrapTokenId && controlPlanes(context).some(({ name }) => name === machine),
  );
  return oldTokenIds?.known && oldTokenIds.value.length > 0 && !isRecreated ? revokeTokens(context) : undefined;
}

/**
 * Deletes the Secrets of outdated bootstrap tokens. Talos never deletes them, so the token that a node had before its
 * repair would stay valid.
 */
function revokeTokens(context: Context): Decision | undefined {
  const { record, oldTokenIds } = repairOf(context);
  if (record.staleTokenIds.length > 0) {
    const message = `deleting the Secrets of the stale bootstrap tokens (${record.staleTokenIds.join(', ')})`;
    return act({ kind: 'revoke-stale-tokens' }, 'RevokingToken', message);
  }
  return oldTokenIds?.known === false
    ? unreadable(context, 'cannot list the bootstrap tokens', oldTokenIds)
    : undefined;
}

/**
 * Deletes extension-apiserver-authentication if it holds an old CA. API servers add their CAs to this ConfigMap and
 * never remove one. They recreate it after it is deleted.
 */
function resetAuthentication(context: Context): Decision | undefined {
  const { authentication } = context.observation.kubernetes;
  const [reason, name] = ['ResettingAuthentication', `the ConfigMap ${AUTHENTICATION}`] as const;
  if (authentication?.known !== true || !authentication.value.present)
    return hold(context, { reason, message: `cannot read ${name}` });
  if (oldPublishedCas(context).length === 0) return undefined;
  const { uid } = authentication.value;
  return act({ kind: 'reset-authentication', uid }, reason, `resetting ${name}`);
}

function unstaged(context: Context): Decision | undefined {
  const blocker = nothingStaged(context);
  // A node that was just reconnected may still be saving its config.
  const maySettle = context.status.applied.length > 0 && sinceLastChange(context) < LOAD_MS;
  return blocker && (maySettle ? waitFor : blockedBy)(blocker);
}
