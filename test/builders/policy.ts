import type { z } from 'zod';
import type { OperationStatus, TalosOperation } from '../../api/v1alpha1/index.ts';
import {
  JOIN_KINDS,
  type PairReport,
  type PolicyClusterStatus,
  type RotationPolicy,
  RotationPolicySpec,
  RotationPolicyStatus,
  type TalosClusterStatus,
} from '../../api/v1alpha1/resources/index.ts';
import { isCaTarget } from '../../api/v1alpha1/targets.ts';
import { draftOperation } from '../../internal/operations/operations.ts';
import {
  decidePolicy,
  leaksForSeed,
  type ObservedCluster,
  type ObservedSeed,
  ownTargets,
  type PolicyAction,
  type RunTarget,
  runAnnotations,
} from '../../internal/policy/index.ts';

type Spec = Partial<z.input<typeof RotationPolicySpec>>;
type Cluster = { -readonly [Field in keyof ObservedCluster]: ObservedCluster[Field] } & { status: TalosClusterStatus };

export const HOUR = 3_600_000;
/** The time at which policy tests start, which is a Monday. */
export const START = '2026-03-02T00:00:00.000Z';
export const CHECK_VALUE = '0123456789abcdef';

export function aSeed(revision: number, derivedHere: string = CHECK_VALUE): ObservedSeed {
  const inputs = {
    replicationGroupID: 'group',
    dimension: 'etcd-encryption',
    seed: '00',
    provider: 'secretbox',
  } as const;
  const bundle = {
    ...inputs,
    revision,
    derivationAlgorithm: 'hkdf-sha256-v1' as const,
    resources: [],
    checkValue: CHECK_VALUE,
  };
  return { bundle, checkValue: derivedHere, keyFingerprint: `key-${revision}`, settings: 'first' };
}

/** A rotation policy and its clusters, in memory. No rotation runs: the test sets the status of each operation. */
export class PolicyWorld {
  readonly approvals: object[] = [];
  readonly targets: RunTarget[] = [];
  now = Date.parse(START);
  settings = 'first';
  failure: string | undefined;
  seeds: ObservedSeed[] = [];
  reports: PairReport[] = [];
  policy: RotationPolicy;
  readonly clusters: Cluster[];

  constructor(spec: Spec = {}, names: string[] = ['a']) {
    this.policy = {
      apiVersion: 'ichor.maesh.dev/v1alpha1',
      kind: 'RotationPolicy',
      metadata: {
        name: 'keys',
        namespace: 'fleet',
        uid: 'uid',
        generation: 1,
        resourceVersion: '1',
        creationTimestamp: START,
      },
      spec: RotationPolicySpec.parse({ clusters: { names }, etcdEncryption: {}, ...spec }),
    };
    const status = { observedGeneration: 1, observedAt: START, observedInputs: '', certificates: [], conditions: [] };
    this.clusters = names.map((name) => ({
      name,
      tag: 't',
      status: { ...status },
      operations: [],
      matchesSettings: true,
    }));
    for (const name of names) this.setReady(name, 'True');
  }

  cluster(name = 'a'): Cluster {
    return this.clusters.find((each) => each.name === name) as Cluster;
  }

  status(name = 'a'): PolicyClusterStatus | undefined {
    return this.policy.status?.clusters.find((each) => each.name === name);
  }

  edit(spec: Spec): void {
    this.policy = { ...this.policy, spec: RotationPolicySpec.parse({ ...this.policy.spec, ...spec }) };
  }

  setReady(name: string, status: 'True' | 'False', reason = ''): void {
    const lastTransitionTime = new Date(this.now).toISOString();
    this.cluster(name).status.conditions = [{ type: 'Ready', status, reason, message: '', lastTransitionTime }];
  }

  /**
   * Advances time, reconciles the policy once, and returns its actions as text. With `crash`, the policy's status is
   * stored but the actions are not carried out.
   */
  step(afterMs = 0, { crash = false } = {}): string[] {
    this.now += afterMs;
    const { status, actions } = decidePolicy(this);
    this.policy = { ...this.policy, status: RotationPolicyStatus.parse(JSON.parse(JSON.stringify(status))) };
    if (!crash) for (const action of actions) this.#carryOut(action);
    return actions.map(({ kind, cluster }) => `${kind} ${cluster}`);
  }

  /** Sets the status of a cluster's newest operation. */
  report(name: string, status: Partial<OperationStatus>): void {
    const operation = this.cluster(name).operations.at(-1) as TalosOperation;
    operation.status = {
      ...operation.status,
      phase: 'InProgress',
      observedGeneration: operation.metadata.generation,
      ...status,
    };
  }

  complete(name = 'a'): void {
    this.now += 60_000;
    this.report(name, { phase: 'Completed', stage: 'Done', completedAt: new Date(this.now).toISOString() });
  }

  /** Completes a rotation of the encryption key that the policy did not create. */
  rotateManually(name = 'a', operationName = 'manual'): void {
    const run = { kind: 'etcdEncryption', operation: operationName, startedAt: START, state: 'Claimed' } as const;
    const operation = this.#operationFor({ run, number: 0, settings: undefined, seed: undefined });
    operation.metadata.annotations = {};
    this.cluster(name).operations = [...this.cluster(name).operations, operation];
    this.complete(name);
  }

  #carryOut(action: PolicyAction): void {
    const cluster = this.cluster(action.cluster);
    if (action.kind === 'create-seed') {
      const seed = aSeed(action.revision);
      const { follows } = action;
      this.seeds.push({ ...seed, bundle: { ...seed.bundle, follows, leaked: leaksForSeed(this, follows) } });
    } else if (action.kind === 'create') {
      cluster.operations = [...cluster.operations, this.#operationFor(action.target)];
      this.targets.push(action.target);
    } else if (action.kind === 'retarget') {
      action.operation.metadata.annotations = this.#operationFor(action.target).metadata.annotations;
      action.operation.metadata.generation += 1;
    } else if (action.kind === 'approve') {
      action.operation.spec.keyRotation = { awaitApproval: false };
      this.approvals.push(action.approval);
    } else cluster.operations = cluster.operations.filter((each) => each !== action.operation);
  }

  #operationFor({ run, number, settings, seed, yielded }: RunTarget): TalosOperation {
    const draft = draftOperation(
      {
        type: run.kind === 'certificateAuthorities' ? 'CARotation' : 'KeyRotation',
        keyRotation: {
          targets: run.kind === 'serviceAccount' ? ['service-account'] : [],
          awaitApproval: seed !== undefined,
        },
        ...(run.kind === 'certificateAuthorities' && {
          caRotation: { targets: ownTargets(this.policy.spec, yielded, run.kind).filter(isCaTarget) },
        }),
        ...(run.kind in JOIN_KINDS && {
          type: 'Rotation',
          rotation: { targets: [JOIN_KINDS[run.kind as keyof typeof JOIN_KINDS]] },
        }),
        paused: false,
        restartWorkloads: 'Never',
        previousBundle: 'Archive',
      },
      this.now,
    );
    const annotations = runAnnotations('keys', { run, number, settings, seed });
    return { ...draft, metadata: { ...draft.metadata, name: run.operation, annotations } };
  }
}
