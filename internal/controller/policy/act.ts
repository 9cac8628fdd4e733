import { randomBytes } from 'node:crypto';
import { APPROVAL_ANNOTATION, type KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import {
  CLUSTER_LABEL,
  DERIVATION_ALGORITHM,
  JOIN_KINDS,
  POLICY_LABEL,
  SeedBundle,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import type { EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { createSeedBundle } from '../../operations/policy/pair-objects.ts';
import { leaksForSeed, ownTargets, type PolicyAction, type RunTarget, runAnnotations } from '../../policy/index.ts';
import type { DocumentStore } from '../../store/index.ts';
import { objectsOf, openKubernetesStore } from '../../store/kubernetes/index.ts';
import { writeTyped } from '../../store/typed-document.ts';
import type { ControllerContext } from '../context.ts';
import { liveLayout, unlistedResources } from './live.ts';
import { deriveFor } from './material.ts';
import type { ObservedPolicy } from './observe.ts';

/** Carries out one action. A change to an operation applies only to the version that was observed. */
export async function act(
  { client, management, events, connections, clock }: ControllerContext,
  observed: ObservedPolicy,
  action: PolicyAction,
): Promise<void> {
  const { policy } = observed;
  const { namespace, name } = policy.metadata;
  const store = openKubernetesStore(management, { namespace, name: action.cluster });
  const operations = objectsOf(client, TALOS_OPERATION, namespace);
  const announce = (reason: string, note: string): void => events.record(policy, { type: 'Normal', reason, note });
  switch (action.kind) {
    case 'create-seed': {
      using view = createClusterView({ store, connections, clock });
      return await createSeedBundle(client, policy.metadata, newSeed(observed, action, await liveLayout(view)));
    }
    case 'create': {
      const { target, cluster } = action;
      // No owner reference: deleting a policy must not abort a rotation.
      const metadata = {
        labels: { [POLICY_LABEL]: name, [CLUSTER_LABEL]: cluster },
        annotations: runAnnotations(name, target),
      };
      const spec = { clusterRef: { name: cluster }, ...(await operationSpec(store, observed, target)) };
      await operations.create(target.run.operation, { metadata, spec });
      return announce('OperationCreated', `created ${target.run.operation}`);
    }
    case 'retarget': {
      const { operation, target } = action;
      const { rewrite, retiredNodes } = operation.spec.keyRotation ?? {};
      const keyRotation = { rewrite, retiredNodes, ...(await encryptionSpec(store, observed, target)) };
      await store.updateOperation(operation, { spec: { keyRotation }, annotations: runAnnotations(name, target) });
      return announce('TargetChanged', `changed the target key of ${operation.metadata.name}`);
    }
    case 'approve': {
      const { operation, approval } = action;
      await operations.patch(operation, {
        metadata: { annotations: { [APPROVAL_ANNOTATION]: approval.text } },
        spec: { keyRotation: { awaitApproval: false } },
      });
      return events.record(policy, {
        type: approval.isUnconfirmed ? 'Warning' : 'Normal',
        reason: 'RevisionApproved',
        note: `${operation.metadata.name}: ${approval.text}`,
      });
    }
    case 'withdraw':
      await store.deleteOperation(action.operation.metadata.name);
      return announce('RevisionWithdrawn', `aborting ${action.operation.metadata.name}: ${action.why}`);
    case 'prune':
      return operations.delete(action.operation.metadata.name);
  }
}

function newSeed(
  observed: ObservedPolicy,
  { revision, follows }: Extract<PolicyAction, { kind: 'create-seed' }>,
  layout: EncryptionLayout,
): SeedBundle {
  const { policy, material } = observed;
  const leaked = leaksForSeed(observed, follows);
  const { provider = 'secretbox', resources = [], deterministic } = policy.spec.etcdEncryption ?? {};
  const inputs = { revision, provider, seed: randomBytes(32).toString('hex') };
  const { checkValue } = deriveFor(policy, material, inputs);
  const otherResources = unlistedResources(layout, resources);
  return SeedBundle.parse({
    ...deterministic,
    ...inputs,
    resources,
    ...(otherResources.length > 0 && { otherResources }),
    ...(follows !== revision - 1 && { follows }),
    ...(leaked.length > 0 && { leaked }),
    checkValue,
    derivationAlgorithm: DERIVATION_ALGORITHM,
  });
}

/** The spec of the operation that a policy starts, without its cluster. */
export async function operationSpec(
  store: DocumentStore,
  observed: ObservedPolicy,
  target: RunTarget,
): Promise<object> {
  const { restartWorkloads, reboots, drainTimeoutSeconds } = observed.policy.spec;
  const drains = drainTimeoutSeconds && { drainTimeoutSeconds };
  switch (target.run.kind) {
    case 'certificateAuthorities':
      return {
        type: 'ca-rotation',
        caRotation: { targets: ownTargets(observed.policy.spec, target.yielded, target.run.kind) },
        restartWorkloads,
        ...(reboots && { reboots }),
        ...drains,
      };
    case 'serviceAccount':
      return { type: 'key-rotation', keyRotation: { targets: ['service-account'] }, restartWorkloads };
    case 'etcdEncryption':
      return { type: 'key-rotation', keyRotation: await encryptionSpec(store, observed, target) };
    default:
      return { type: 'rotation', rotation: { targets: [JOIN_KINDS[target.run.kind]] }, ...drains };
  }
}

/**
 * Builds the spec of a policy's encryption key rotation. A supplied or derived key is written to a file in the store,
 * which `keyFrom` names.
 */
async function encryptionSpec(
  store: DocumentStore,
  { policy, material }: ObservedPolicy,
  { run, seed, settings, dropsOldKeys }: RunTarget,
): Promise<KeyRotationSpec> {
  const { provider, kms, resources, retainKeys = 1 } = policy.spec.etcdEncryption ?? {};
  const spec: KeyRotationSpec = { targets: ['etcd-encryption'], provider, kms, resources, keepRetiredKeys: retainKeys };
  const derived = seed && deriveFor(policy, material, seed);
  const secret = derived?.secret ?? material.key;
  if (secret === undefined) return spec;

  const document = `${documentPrefix(run.operation)}${derived?.checkValue ?? settings}.yaml`;
  const { backupKey } = material;
  const readKeys = backupKey ? [{ ...backupKey, secret: backupKey.secret.expose() }] : [];
  await writeTyped(store, document, { secret: secret.expose(), readKeys });
  const pair = seed && {
    provider: seed.provider,
    resources: [...seed.resources, ...(seed.otherResources ?? [])],
    keyName: derived?.name,
    retainKeys: dropsOldKeys ? 0 : retainKeys - 1,
    ...(dropsOldKeys && { purgeHistory: true }),
    awaitApproval: true,
  };
  return { ...spec, ...pair, keyFrom: { document } };
}

function documentPrefix(operation: string): string {
  return `key-for-${operation}-`;
}

/** Removes the key files that the policy stored for an operation that has now ended. */
export async function removeKeyDocuments(store: DocumentStore, operation: string): Promise<void> {
  for (const name of await store.listDocuments()) {
    if (name.startsWith(documentPrefix(operation))) await store.removeDocument(name);
  }
}
