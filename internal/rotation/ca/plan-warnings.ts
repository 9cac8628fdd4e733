import type { Fingerprint } from '../../../pkg/pki/index.ts';
import { anyTarget, type Context, controlPlanes, isKnown } from '../context.ts';
import { drainsNodes } from '../drain/policy.ts';
import { type Note, notes } from '../notes.ts';
import { mayReboot } from '../reboot/need.ts';
import { nodeNotes } from './plan-nodes.ts';
import { certainReboots, restartsApiServer } from './plan-order.ts';
import { podNotes } from './plan-pods.ts';
import { rebootNotes } from './plan-reboots.ts';
import { short, type TargetDescriptor } from './targets/descriptor.ts';

/** What a plan says about the CAs. */
export function caNotes(context: Context): Note[] {
  return [
    ...notes('background', ...singleControlPlane(context)),
    ...notes('risk', ...withoutNode(context)),
    ...podNotes(context),
    ...lockoutNotes(context),
    ...context.targets.flatMap((target) => target.notes),
    ...notes('risk', ...context.targets.flatMap((target) => ownersCas(context, target))),
    ...nodeNotes(context),
    ...rebootNotes(context),
    ...notes('check', ...idleHook(context)),
    ...notes('risk', ...context.observation.store.problems),
  ];
}

/** A client that trusts only the old CA rejects the servers' new certificates, a stage before they reject its own. */
function lockoutNotes({ targets }: Context): Note[] {
  const files = targets.flatMap(({ credentialFile }) => credentialFile ?? []);
  if (files.length === 0) return [];
  const cas = files.length === 1 ? 'CA' : 'CAs';
  return [
    ...notes('lockout', `Every ${files.join(' and ')} from the old ${cas} stops working in Issuing.`),
    ...notes('background', `The nodes accept client certificates from the old ${cas} until Dropping.`),
  ];
}

function idleHook(context: Context): string[] {
  const { evacuationHook } = context.observation.operation.spec;
  if (evacuationHook === undefined || mayReboot(context.targets)) return [];
  return [`The evacuation hook ${evacuationHook} will not run, because no node is rebooted.`];
}

function singleControlPlane(context: Context): string[] {
  const [machine, ...others] = controlPlanes(context);
  if (machine === undefined || others.length > 0) return [];
  if (certainReboots(context, 'Accepting').length > 0) {
    return [
      `${machine.name} is the only control plane: the Kubernetes API is unavailable while it reboots${drainsNodes(context.observation) ? ', and its drain evicts what runs on it' : ''}.`,
    ];
  }
  if (!restartsApiServer(context, machine, 'Accepting')) return [];
  return [
    `${machine.name} is the only control plane: the Kubernetes API is unavailable while ${mayReboot(context.targets) ? 'its etcd or' : 'its'} kube-apiserver restarts.`,
  ];
}

/**
 * Warns about machines without a Node, which the rotation would cut off. A gate blocks on those that are reachable; the
 * others may no longer exist.
 */
function withoutNode(context: Context): string[] {
  const { unlisted } = context.observation;
  if (unlisted === undefined || !anyTarget(context, (target) => target.concerns === 'all')) return [];
  const then =
    'A machine without a Node, such as a worker without Kubernetes, is not rotated, and loses access in Dropping.';
  if (!unlisted.known) return [`Cannot check for machines without a Node: ${unlisted.message}. ${then}`];
  const silent = unlisted.value.filter(({ answers }) => !answers);
  if (silent.length === 0) return [];
  const names = silent.map(({ name, address }) => `${name} (${address})`).join(', ');
  return [
    `Discovery lists unreachable machines that have no Node: ${names}. Make sure that they no longer exist. ${then}`,
  ];
}

/** Other CAs that the nodes accept. Whoever holds their keys stays trusted. */
function ownersCas(context: Context, target: TargetDescriptor): string[] {
  const material = context.material[target.name];
  const readings = controlPlanes(context)
    .filter(isKnown)
    .map(({ talos }) => talos.value.pki);
  const { strays = [] } = context.observation.store;
  const ours = [...readings.map(target.issuing), material?.old.fingerprint, material?.new.fingerprint, ...strays];
  const found = new Set<Fingerprint>(readings.flatMap(target.accepted).filter((each) => !ours.includes(each)));
  // Do not warn if another operation runs first: it removes its extra CAs when it ends.
  if (found.size === 0 || context.observation.isBehind) return [];
  return [
    `Besides the ${target.title}, nodes also trust ${[...found].map(short).join(', ')}. The rotation does not remove that trust.`,
  ];
}
