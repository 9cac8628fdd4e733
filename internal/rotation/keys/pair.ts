import { POLICY_LABEL, REQUEST_ANNOTATION } from '../../../api/v1alpha1/confirmations.ts';
import { CLAUSES, type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey, revisionOfKey } from '../../../api/v1alpha1/key-source.ts';
import { KEPT_BY_FLUX } from '../../../pkg/kube/products/product.ts';
import { cipherLabel } from '../../../pkg/machineconfig/index.ts';
import type { Blocker } from '../decision.ts';
import { leakedTargets } from '../leaks.ts';
import { fix, isDraft, run } from '../remedies/remedy.ts';
import type { KeyContext } from './context.ts';
import { TALOS_KEY_NAME } from './key-name.ts';
import { writerFor } from './resources.ts';
import { changesEncryption } from './targets.ts';

/** A RotationPolicy that selects a cluster. */
export interface GoverningPolicy {
  readonly name: string;
  readonly namespace: string;
  /** It takes the encryption key from a Secret. */
  readonly suppliesKey: boolean;
  /** It has `export.recipients`. */
  readonly exports?: boolean;
  /** Set if the cluster is a member of an Active/Standby pair. `revision` is the last one that it completed. */
  readonly pair: { readonly role: 'Active' | 'Standby' | 'Unknown'; readonly revision: number } | undefined;
}

/** The policy that shares a cluster's encryption key with the other side of a pair. */
export function pairPolicy(policies: readonly GoverningPolicy[] = []): GoverningPolicy | undefined {
  return policies.find(({ pair }) => pair !== undefined);
}

/**
 * Refuses a manual rotation of the encryption key on a cluster in a pair. Only the pair's RotationPolicy may change
 * that key, because the Standby must have each key first.
 */
export function keyIsNotShared(context: KeyContext): Blocker | undefined {
  const { observation, targets, record, spec } = context;
  const {
    metadata,
    spec: { rotation },
  } = observation.operation;
  const policy = pairPolicy(observation.policies);
  if (!changesEncryption(targets) || POLICY_LABEL in metadata.annotations) return undefined;
  // An interrupted rotation must finish, and a restore returns to the key that the pair shares.
  if (record !== undefined || keepsKey({ keyRotation: spec })) return undefined;
  if (policy === undefined) return observation.policies === undefined ? keyIsNotDerived(context) : undefined;
  const { name, namespace, pair } = policy;
  const member = pair?.role === 'Unknown' ? 'a member' : `the ${pair?.role}`;
  const instead = rotation?.compromised
    ? afterLeak(targetsOfOperation(observation.operation))
    : `To rotate it on both sides, run where the Active's policy is: kubectl -n ${namespace} annotate --overwrite ${KEPT_BY_FLUX} rotationpolicy ${name} ${REQUEST_ANNOTATION}=${(pair?.revision ?? 0) + 1}`;
  return {
    reason: 'KeySharedWithPair',
    message: `this cluster is ${member} of the pair ${name}, and with a key of its own the Standby could not read the Active's data. ${instead}`,
  };
}

/**
 * A cluster directory has no policies, so this goes by the key's name. It refuses only a plan, and never after a leak,
 * when the policy may be out of reach.
 */
function keyIsNotDerived({ shared, observation, nodes, spec }: KeyContext): Blocker | undefined {
  const { operation, store } = observation;
  const isDerived = (label: string): boolean => revisionOfKey(label) > 0;
  const key = nodes.map(({ keys }) => cipherLabel(writerFor(keys.value.layout, 'secrets'))).find(isDerived);
  const leaves = spec.keyName !== undefined && !isDerived(cipherLabel({ provider: 'secretbox', name: spec.keyName }));
  const isExempt = operation.spec.rotation?.compromised || changesEncryption(store.lostTargets ?? []);
  if (key === undefined || leaves || isExempt || !isDraft(shared)) return undefined;
  return {
    reason: 'KeySharedWithPair',
    message: `the key ${key} is shared by an Active/Standby pair, and with a key of its own the Standby could not read the Active's data`,
    remedies: [
      fix("Request the next revision from the Active's policy, which rotates the key on both sides."),
      spec.kms === undefined && spec.provider !== 'kms'
        ? fix(`To take this cluster out of the pair, give the new key another name, ${CLAUSES.keyName.cli} key2.`)
        : run('To take this cluster out of the pair, first give it a local key of its own. Then move to the KMS.', [
            'cluster',
            'rotate-key',
            '--key-name',
            TALOS_KEY_NAME,
          ]),
    ],
  };
}

/**
 * The targets without the encryption key, provided that a `compromised` rotation of only those targets would still list
 * that key as leaked.
 */
export function targetsBesideKey(targets: readonly Target[]): Target[] | undefined {
  const others = targets.filter((target) => !changesEncryption([target]));
  return changesEncryption(leakedTargets(others)) ? others : undefined;
}

function afterLeak(targets: readonly Target[]): string {
  return targetsBesideKey(targets)
    ? 'Leave etcd-encryption out of the targets: the key is still listed as leaked, and the policy then replaces it on both sides'
    : 'Rotate any other secret first. Then have the policy replace the key on both sides: ichor cluster rotate --only etcd-encryption --compromised';
}

/** How the shared key is replaced after a leak, and the command for it. */
export function revisionAfterLeak({ name }: GoverningPolicy): readonly [text: string, hint: string] {
  return [
    `The leaked encryption key stays in use on both sides of the pair ${name} until the Active's policy has issued a new revision, the Standby has prepared it, and it is approved.`,
    `Where the Active's policy is, run: ichor policy approve ${name}`,
  ];
}
