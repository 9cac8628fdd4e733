import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { areLabAddresses } from '../../pkg/net/lab-network.ts';
import { generatorSteps } from '../rotation/keys/generator-advice.ts';
import { HISTORY_REMAINS } from '../rotation/keys/purged.ts';
import { matchesNeither } from '../rotation/source/plan.ts';
import type { Evidence } from '../store/evidence.ts';
import type { ClusterStore } from '../store/index.ts';
import { copyStep } from './copies/notes.ts';
import type { SourceOutcome } from './source/outcome.ts';
import { hasHandoff } from './status/progress.ts';

/** Something that the user must do after a rotation. */
export interface FollowUp {
  readonly text: string;
  /** The words of the `ichor` command that does it. */
  readonly command?: string;
  /** Whether that command needs only the store, and no route to the cluster. */
  readonly needsOnlyStore?: boolean;
  /** Whether the cluster's assessment also reports this step as a finding. */
  readonly isFinding?: boolean;
  /** Whether the step is a caution for every such rotation. On a full screen, the others go first. */
  readonly isGeneral?: boolean;
}

const RESTART_EXTENSIONS: FollowUp = {
  text: 'Restart any extension API server that read the aggregator CA only once.',
  isGeneral: true,
};

/** Whether the cluster is a lab, whose credentials do not belong in the user's own talosconfig and kubeconfig. */
export async function isLab(store: ClusterStore): Promise<boolean> {
  return areLabAddresses(await store.endpoints().catch(() => []));
}

/** What is left to do after any change of the bundle. */
export function afterBundleChange(source?: SourceOutcome): FollowUp[] {
  return [...bundleSteps(source), { text: 'Back up etcd', command: 'etcd backup now' }];
}

/**
 * The user's next steps after a completed rotation. With a controller they omit merging the kubeconfig, which could
 * switch kubectl to another cluster.
 */
export function nextSteps(
  operation: TalosOperation,
  {
    merges,
    source,
    evidence,
  }: {
    readonly merges: boolean;
    readonly evidence?: Evidence | undefined;
    readonly source?: SourceOutcome | undefined;
  },
): FollowUp[] {
  const { keyRotation } = operation.status;
  const { needsPatch, purgedAt, history } = keyRotation ?? {};
  const oldKey =
    history?.[0]?.from?.provider === 'kms'
      ? 'the previous KMS key, which Ichor cannot save: keep it in the KMS'
      : 'the retired key, which the export includes';
  const encryption = [
    ...(keyRotation === undefined ? [] : generatorSteps(keyRotation)),
    ...(purgedAt === undefined ? [HISTORY_REMAINS] : []),
    `Older snapshots need ${oldKey}.`,
  ];
  const copies = copyStep(operation);
  return [
    ...(evidence?.externalIssuer === undefined ? [] : [republishStep(operation, evidence.externalIssuer)]),
    ...(merges && hasHandoff(operation)
      ? [{ text: 'Update talosctl and kubectl', command: 'cluster credentials --merge' }]
      : []),
    ...(copies === undefined ? [] : [{ text: copies }]),
    ...afterBundleChange(source),
    ...(operation.status.caRotation.targets.includes('kubernetes-aggregator') ? [RESTART_EXTENSIONS] : []),
    ...(needsPatch === undefined ? [] : encryption.map((text) => ({ text, isGeneral: !needsPatch }))),
  ];
}

/** A JWKS that was published during the rotation holds both keys. */
function republishStep({ spec }: TalosOperation, issuer: string): FollowUp {
  const key = spec.rotation?.compromised ? 'leaked' : 'old';
  return {
    text: `Publish the JWKS again for ${issuer}. Until then, its verifiers accept the ${key} key. To get it: kubectl get --raw /openid/v1/jwks`,
  };
}

function bundleSteps(source: SourceOutcome | undefined): FollowUp[] {
  const exporting = { command: 'cluster bundle-export --to FILE', needsOnlyStore: true };
  const regenerate = 'regenerate saved machine configs. An old config would restore the old secrets.';
  if (source === undefined)
    return [
      { text: `Replace every copy of the bundle, and ${regenerate}` },
      { text: 'Back up the new bundle', ...exporting },
    ];
  const { name, remaining, onlyInStore } = source;
  return [
    remaining.length > 0
      ? { text: `The cluster ${matchesNeither(name, remaining)}.`, isFinding: true }
      : { text: `Use ${name} in place of the old bundle, and ${regenerate}` },
    ...(onlyInStore.length > 0
      ? [{ text: `Only Ichor holds ${onlyInStore.join(', ')}. To back that up`, ...exporting }]
      : []),
  ];
}
