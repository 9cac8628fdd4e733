import { adviceFor } from '../../../api/v1alpha1/index.ts';
import { cipherLabel } from '../../../pkg/machineconfig/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { firstOf } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { everyMachineKnown } from '../gates/every-machine-known.ts';
import { BEFORE_CHANGE } from '../gates/index.ts';
import { joinConfigArgs } from '../remedies/members.ts';
import { fix, run } from '../remedies/remedy.ts';
import { ciphersOf } from './adopt.ts';
import type { KeyContext, KeyNode } from './context.ts';
import { indexesOf } from './position.ts';
import { changesEncryption } from './targets.ts';

/** Every control plane answered, and its keys could be read. */
export function everyNodeRead({ shared, observation }: KeyContext): Blocker | undefined {
  const unread = observation.machines.flatMap(({ name, keys }): Blocker[] =>
    keys.known
      ? []
      : [{ reason: 'MachineUnknown', message: `cannot read the keys of ${name}: ${keys.message}`, machines: [name] }],
  );
  return everyMachineKnown(shared) ?? unread[0];
}

/** Every control plane has a config of this rotation. Someone else's change is reported, never overwritten. */
export function noForeignKeys(context: KeyContext): Blocker | undefined {
  const node = context.nodes.find((each) => indexesOf(context, each).length === 0);
  if (node === undefined) return undefined;
  const { layout, serviceAccount } = node.keys.value;
  const message = `the keys of ${node.name} match no step of this rotation: it has ${ciphersOf(layout).map(cipherLabel).join(', ')} and signs tokens with ${serviceAccount ? shortFingerprint(serviceAccount.issuer) : 'no key'}`;
  const blocker = { reason: 'ForeignConfiguration', message, subject: { node: node.name } } as const;
  if (context.shared.stage === 'Pending') return blocker;
  const undo = fix(adviceFor(blocker.reason));
  const join = run(
    `If ${node.name} joined during this rotation, keep a copy of its config, whose keys may have encrypted objects. Bring that config to the current step, and apply the result with talosctl apply-config --nodes ${node.address} --file join.yaml.`,
    joinConfigArgs('controlplane'),
  );
  // A replacement may have the name of the node that it replaces.
  const isNew = context.status.members?.every(({ name }) => name !== node.name);
  return { ...blocker, remedies: isNew ? [join, undo] : [undo, join] };
}

/** etcd has exactly its members, and the API servers and Nodes are ready, except on nodes that need a config to recover. */
export function clusterHealthy({ shared }: KeyContext, except: readonly KeyNode[] = []): Blocker | undefined {
  return firstOf(BEFORE_CHANGE, {
    ...shared,
    cutOff: new Set([...(shared.cutOff ?? []), ...except.map(({ name }) => name)]),
  });
}

/** Why a node's API server is not verified to run with the keys in the node's config. */
export function whyNotLoaded({ targets, record }: KeyContext, node: KeyNode): string | undefined {
  const { file, server, layoutDigest, serviceAccount } = node.keys.value;
  if (!server.known) return `cannot query its API server: ${server.message}`;
  const { configHash, startedAt, tokenKeys } = server.value;
  if (startedAt === undefined) return 'its API server does not report process_start_time_seconds';
  if (changesEncryption(targets)) {
    if (!file.known) return `cannot read its encryption config: ${file.message}`;
    if (file.value.layoutDigest !== layoutDigest) return 'Talos has not written the encryption config yet';
    if (configHash === undefined)
      return 'its API server does not report apiserver_encryption_config_controller_last_config_info';
    if (configHash !== file.value.hash) return 'its API server has not loaded the current encryption config';
  }
  const configured: readonly (string | undefined)[] = [serviceAccount?.issuer, ...(serviceAccount?.accepted ?? [])];
  const differs = Object.values(record?.serviceAccount ?? {}).some(
    (key) => configured.includes(key) !== tokenKeys.includes(key),
  );
  return differs ? 'its API server has not loaded the current service-account keys' : undefined;
}
