import { CLAUSES, type TalosOperation, type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { descriptorsOf } from '../ca/targets/index.ts';
import { generatorSteps } from '../keys/generator-advice.ts';
import { type GoverningPolicy, pairPolicy, revisionAfterLeak } from '../keys/pair.ts';
import { HISTORY_REMAINS } from '../keys/purged.ts';
import { changesEncryption } from '../keys/targets.ts';
import { leakedTargets } from '../leaks.ts';
import { matchesNeither } from '../source/plan.ts';
import { hasHandoff } from './before-switch.ts';
import { copyStep } from './copies.ts';
import { limitedClientSteps } from './limited-clients.ts';
import { type OwnerStep, workloadSteps } from './step.ts';

/** Where a completed rotation to a source bundle has left the cluster. */
export interface SourceOutcome {
  readonly name: string;
  /** The secrets in which the cluster still differs from the source. */
  readonly remaining: readonly Target[];
  /** The names of the stored files that hold keys which the `--to` bundle lacks. */
  readonly onlyInStore: readonly string[];
}

/** What the closing steps depend on, besides the operation. */
export interface ClosingFacts {
  /** Whether the new credentials belong in the user's own talosconfig and kubeconfig. */
  readonly merges: boolean;
  readonly isController?: boolean | undefined;
  readonly source?: SourceOutcome | undefined;
  /** The name of the copy that keeps the new keys until they are exported. */
  readonly unexported?: string | undefined;
  /** Whether Ichor takes no etcd backup, because the cluster secret could be guessed. */
  readonly isIdentityWeak?: boolean | undefined;
  readonly policies?: readonly GoverningPolicy[] | undefined;
  readonly externalIssuer?: string | undefined;
  readonly leftToUser?: readonly string[] | undefined;
}

/** What the steps after any change of the bundle depend on. */
export type BundleFacts = Pick<ClosingFacts, 'source' | 'unexported' | 'isIdentityWeak'>;

/** How to back up a cluster whose secret could be guessed. */
export const OWN_SNAPSHOT = 'Back up etcd with talosctl -n ADDRESS etcd snapshot FILE, and encrypt its file yourself.';

/** What is left to do after any change of the bundle. */
export function afterBundleChange({ source, unexported, isIdentityWeak }: BundleFacts): OwnerStep[] {
  const backup = isIdentityWeak ? { text: OWN_SNAPSHOT } : { text: 'Back up etcd', command: 'etcd backup now' };
  return [...bundleSteps(source, unexported), backup];
}

/** What the owner must do after a completed rotation, worst first. */
export function stepsAfterwards(operation: TalosOperation, facts: ClosingFacts): OwnerStep[] {
  const { policies, externalIssuer, leftToUser = [] } = facts;
  const { keyRotation } = operation.status;
  const { needsPatch, purgedAt, history } = keyRotation ?? {};
  const wasKms = history?.[0]?.from?.provider === 'kms';
  const oldKey = wasKms
    ? 'the previous KMS key, which Ichor cannot save: keep it in the KMS'
    : 'the retired key, which the export includes';
  const encryption = [
    ...(keyRotation === undefined ? [] : generatorSteps(keyRotation)),
    ...(purgedAt === undefined ? [{ text: HISTORY_REMAINS, isGeneral: !operation.spec.rotation?.compromised }] : []),
    { text: `Older snapshots need ${oldKey}.`, isGeneral: !wasKms },
  ];
  const copies = copyStep(operation);
  const leftToPair = keyLeftToPair(policies, operation);
  return [
    ...accessSteps(operation, facts),
    ...workloadSteps(operation),
    ...limitedClientSteps(operation),
    ...(leftToPair ? [{ text: leftToPair.join(' ') }] : []),
    ...leftToUser.map((text) => ({ text, topic: 'leak' as const })),
    ...(externalIssuer === undefined ? [] : [republishStep(operation, externalIssuer)]),
    ...(copies === undefined ? [] : [{ text: copies }]),
    ...afterBundleChange(facts),
    ...descriptorsOf(operation.status.caRotation.targets)
      .flatMap(({ afterwards }) => afterwards?.(operation) || [])
      .map((clause) => ({ text: `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`, isGeneral: true })),
    ...(needsPatch === undefined ? [] : encryption),
  ];
}

/** The step that makes the owner's talosctl and kubectl work again. */
function accessSteps(operation: TalosOperation, { merges, isController }: ClosingFacts): OwnerStep[] {
  if (!hasHandoff(operation)) return [];
  if (merges)
    return [{ text: 'Update talosctl and kubectl', command: 'cluster credentials --merge', restoresAccess: true }];
  const text = `talosctl and kubectl fail with credentials from a replaced CA. Get the new ones ${CLAUSES.merge.cli} puts them in your own configs, and selects their contexts)`;
  return isController ? [{ text, command: 'cluster credentials', restoresAccess: true }] : [];
}

/** What remains to do about the shared key after a leak on a member of a pair. */
export function keyLeftToPair(
  policies: readonly GoverningPolicy[] | undefined,
  operation: TalosOperation,
): ReturnType<typeof revisionAfterLeak> | undefined {
  const policy = pairPolicy(policies);
  const targets = targetsOfOperation(operation);
  const isLeft = changesEncryption(leakedTargets(targets)) && !changesEncryption(targets);
  return policy && isLeft && operation.spec.rotation?.compromised ? revisionAfterLeak(policy) : undefined;
}

/** A JWKS that was published during the rotation holds both keys. */
function republishStep({ spec }: TalosOperation, issuer: string): OwnerStep {
  const key = spec.rotation?.compromised ? 'leaked' : 'old';
  return {
    text: `Publish the JWKS again for ${issuer}. Until then, its verifiers accept the ${key} key. To get it: kubectl get --raw /openid/v1/jwks`,
  };
}

/** The clause that names the unexported copy in a step that exports the bundle. */
export function removesCopy(unexported: string | undefined): string {
  return unexported === undefined ? '' : `, which removes its copy ${unexported}`;
}

function bundleSteps(source: SourceOutcome | undefined, unexported: string | undefined): OwnerStep[] {
  const { name, remaining = [], onlyInStore = [] } = source ?? {};
  const only = onlyInStore.length > 0 ? `Only Ichor holds ${onlyInStore.join(', ')}. ` : '';
  const backup = {
    text: `${only}Back up the new bundle${removesCopy(unexported)}`,
    command: 'cluster bundle-export',
    needsOnlyStore: true,
  };
  if (name !== undefined && remaining.length > 0)
    return [{ text: `The cluster ${matchesNeither(name, remaining)}.`, isFinding: true }, backup];
  // The source may be plain or gone, so the bundle to keep is Ichor's, which has the owner's encryption.
  const has = name === undefined ? '' : `Ichor's bundle now has the secrets of ${name}. `;
  const text = `${has}Replace every copy of the bundle, and regenerate saved machine configs. An old config would restore the old secrets.`;
  return [backup, { text }];
}
