import { CLAUSES, isRepair, type Remedy, TALOS_API_TARGETS, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, isKnown } from '../context.ts';
import { isExcluded, unlistedWorkers } from '../membership/participation.ts';
import { remainsOf } from '../membership/retire.ts';
import { pendingRetirements } from '../membership/retirements.ts';
import { blockingStrays } from '../membership/strays.ts';
import { hasLasted, hasTimedOut } from '../timeouts.ts';
import { fix, isDraft, resumeWith, run, type Setting } from './remedy.ts';
import { hostOf } from './talosctl.ts';

/** The remedy that continues the operation without these workers, or without these Nodes that have no machine. */
export function exclude(context: Context, nodes: string | readonly string[], description: string): Remedy {
  const names = (context.observation.operation.spec.excludeNodes ?? []).concat(nodes);
  const remedy = resumeWith(context, description, {
    flags: ['--exclude-node', names.join(',')],
    field: 'spec.excludeNodes',
    value: names,
  });
  return { ...remedy, intent: { kind: 'exclude', excludeNodes: names } };
}

/** The remedies for the first Node that has no machine of its own. Empty if there is none. */
export function forStrayNode(context: Context): Remedy[] {
  const [stray] = blockingStrays(context.observation.operation, context.observation.strayNodes);
  if (stray === undefined) return [];
  const { name: node } = stray;
  const deletion = `run kubectl delete node ${node}.`;
  if (stray.stray === 'no-address') {
    return [
      fix(
        `If ${node} is a Talos machine, give its ${CLAUSES.firstAddress.cli} ${node}=ADDRESS or in spec.address of its TalosMachine.`,
      ),
      exclude(context, node, `If ${node} is a virtual node, continue without it.`),
      { action: 'remove', node, description: `If ${node} is gone for good, ${deletion}` },
    ];
  }
  // Another machine has this control plane's address, and cannot join etcd until the old member is removed.
  if (stray.role === 'controlplane' && remainsOf(context, { name: node }).member !== undefined)
    return withoutControlPlane(context, node);
  return [
    { action: 'remove', node, description: `No machine uses the Node ${node} any more, so ${deletion}` },
    exclude(context, node, `Keep the Node ${node}, and continue without it.`),
  ];
}

/** The remedy for the first machine that has no Node. Empty if there is none. */
export function forUnlisted(context: Context): Remedy[] {
  const { observation } = context;
  const found = unlistedWorkers(observation).find((each) => !isExcluded(observation.operation, each));
  if (found === undefined) return [];
  const cost = targetsOfOperation(observation.operation).some((target) => TALOS_API_TARGETS.includes(target))
    ? ' It then loses its Talos API and must be reset at its console.'
    : '';
  const description = `If ${found.name} is a worker, continue without it. It keeps the old secrets.${cost}`;
  return [exclude(context, found.name, description)];
}

/** The remedies for a control plane that is lost for good. */
export function withoutControlPlane(context: Context, node: string): Remedy[] {
  const planes = controlPlanes(context);
  if (planes.filter(isKnown).length <= planes.length / 2) return mayPass(context) ? [] : [restore(context)];
  const condition = `If ${node} is lost for good`;
  if (isDraft(context) || context.stage === 'Pending') return [removeControlPlane(context, node, condition)];
  const replace = `${condition}, remove it from etcd and Kubernetes, and wait for a replacement.`;
  return [
    run(replace, [...retireArgs(node), '--replace'], retirement(context, node, { replace: true })),
    finishWithout(context, node, `${condition}, remove it and finish without a replacement.`),
  ];
}

/** Whether it is too early to call the control planes lost. A preflight and a hand-off report a failure at once. */
function mayPass(context: Context): boolean {
  const { stage, observation } = context;
  const isOnlyTimeout = controlPlanes(context).every(({ talos }) => talos.known || hasTimedOut(talos));
  if (stage === 'Pending') return isOnlyTimeout;
  const { status } = observation.operation;
  const isReported = status.subject?.node !== undefined;
  return stage === 'AwaitingCredentials' && !(isReported && hasLasted(status, observation.now, isOnlyTimeout));
}

/** The last resort when etcd has lost its quorum. */
export function restore({ stage, observation }: Context): Remedy {
  const advice =
    'If most control planes are lost for good, recover etcd from a snapshot with talosctl -n ADDRESS bootstrap --recover-from SNAPSHOT.';
  if (stage === 'Pending' || isRepair(observation.operation.spec)) return fix(advice);
  return {
    action: 'fix',
    description: `${advice} First prepare their config for the current stage.`,
    args: joinConfigArgs('controlplane'),
  };
}

/** The remedy in which the user removes a control plane by hand. */
export function removeControlPlane(context: Context, node: string, condition: string): Remedy {
  const other = controlPlanes(context).find((each) => each.name !== node && isKnown(each));
  const id = remainsOf(context, { name: node }).member?.id ?? 'MEMBER_ID';
  const description = `${condition}, remove its member with talosctl -n ${other ? hostOf(other) : 'ADDRESS'} etcd remove-member ${id}, and delete its Node if it has one.`;
  return { action: 'remove', node, description };
}

function retireArgs(node: string): string[] {
  return ['operation', 'retire-node', '--node', node];
}

/** Sets `spec.retiredNodes` so that it includes this node. Without `options`, it removes the node from the list. */
function retirement(context: Context, name: string, options?: { readonly replace?: true }): Setting {
  const others = (context.observation.operation.spec.retiredNodes ?? []).filter((each) => each.name !== name);
  const memberID = remainsOf(context, { name }).member?.id;
  return { field: 'spec.retiredNodes', value: options ? [...others, { name, memberID, ...options }] : others };
}

function finishWithout(context: Context, node: string, description: string): Remedy {
  const others = controlPlanes(context).filter(({ name }) => name !== node);
  const cost = others.length === 2 ? ' With two control planes, any reboot interrupts the Kubernetes API.' : '';
  return run(`${description}${cost}`, retireArgs(node), retirement(context, node, {}));
}

/** The command that prepares a config for the current stage. The file names are examples. */
export function joinConfigArgs(role: 'controlplane' | 'worker'): string[] {
  return ['operation', 'join-config', '--from', `${role}.yaml`, '--to', 'join.yaml'];
}

/** The remedies for an even number of control planes, or a retired one that is to be replaced. */
export function forVacancy(context: Context): Remedy[] {
  if (context.stage === 'Pending')
    return [{ action: 'add-control-plane', description: 'Add a control plane, so that their number is odd.' }];
  const description = `Add a control plane, under a new name or that of one that was removed. ${CLAUSES.usualConfig.cli}, and apply the result.`;
  const missing = context.status.retiredNodes?.at(-1)?.name ?? departed(context);
  return [
    { action: 'add-control-plane', description, args: joinConfigArgs('controlplane') },
    ...(missing === undefined ? [] : [finishWithout(context, missing, `Finish without a replacement of ${missing}.`)]),
  ];
}

/** A control plane that the operation has seen, and that someone has removed by hand. */
function departed({ observation, status }: Context): string | undefined {
  const seen = [
    ...(observation.operation.status.keyRotation?.members ?? []).map(({ name }) => name),
    ...status.etcdRestarted,
    ...status.applied.filter((each) => each.apiServerInstance !== undefined).map(({ machine }) => machine),
  ];
  return seen.find((name) => !observation.machines.some((machine) => machine.name === name));
}

/** The remedies for a retirement that Ichor refuses to carry out. */
export function forRefusedRetirement(context: Context): Remedy[] {
  const [request] = pendingRetirements(context.observation.operation);
  if (request === undefined) return [];
  const description = `Withdraw the request. If ${request.name} stays unreachable, Ichor then says what else is in the way.`;
  return [run(description, [...retireArgs(request.name), '--cancel'], retirement(context, request.name))];
}

/**
 * The remedies for a retired control plane that is running again. It must be wiped, because it has the data of a
 * removed etcd member, and a reboot does not let it rejoin.
 */
export function forReturned(context: Context): Remedy[] {
  const retired = context.status.retiredNodes ?? [];
  return controlPlanes(context)
    .filter(({ name }) => retired.some((each) => each.name === name))
    .filter(({ name }) => remainsOf(context, { name }).member === undefined)
    .map(({ name: node, address }) => ({
      action: 'replace',
      node,
      description: `${node} was retired and is not an etcd member. If it still has its old disk, wipe its data and config with talosctl -n ${address} reset --graceful=false --reboot --system-labels-to-wipe STATE,EPHEMERAL, and apply a config for the current stage.`,
      args: joinConfigArgs('controlplane'),
    }));
}
