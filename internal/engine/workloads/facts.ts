import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import {
  controllerOf,
  type HasRole,
  type OwnerReference,
  type PodGroup,
  type WorkloadObject,
  whyNotRestartable,
} from '../../../pkg/kube/index.ts';
import { procedureOf } from '../../rotation/workloads/steps.ts';
import { namesWorkload, type WorkloadFacts } from '../../rotation/workloads/verdict.ts';
import type { Callers } from './callers.ts';
import { ownerText } from './owner.ts';

/** What a Deployment, StatefulSet or DaemonSet adds to the traits of its pods. */
export interface Declared {
  readonly isSkipped: boolean;
  readonly isOnDelete: boolean;
  readonly manager: OwnerReference | undefined;
  readonly obstacle: string | undefined;
}

export function declaredBy(object: WorkloadObject): Declared {
  const { metadata, spec } = object;
  return {
    isSkipped: [metadata, spec.template.metadata].some(
      (each) => each?.annotations?.[SKIP_RESTART_ANNOTATION] === 'true',
    ),
    isOnDelete: spec.updateStrategy?.type === 'OnDelete',
    manager: controllerOf(object),
    obstacle: whyNotRestartable(object),
  };
}

/** The cluster-wide lists from which the facts about each workload are taken. */
export interface Evidence {
  /** By `namespace/Kind/name`. */
  readonly declared: ReadonlyMap<string, Declared>;
  /** As `namespace/name`. */
  readonly deletedClaims: ReadonlySet<string>;
  /** Absent if the roles were not read. */
  readonly hasRole?: HasRole | undefined;
  readonly callers: Callers;
}

/** The facts for the verdict on the workload of these pods. */
export function factsOf(pods: PodGroup, evidence: Evidence, skipped: readonly string[] = []): WorkloadFacts {
  const { namespace, restartable, system, traits } = pods;
  const owner = ownerText(pods);
  const declared = evidence.declared.get(owner);
  const manager = pods.owner === 'Other' ? traits[0]?.controller : declared?.manager;
  const signs = {
    kind: pods.owner,
    group: manager?.apiVersion.split('/').at(-2) ?? '',
    labels: traits[0]?.labels ?? {},
    hostPaths: traits.flatMap(({ hostPaths }) => hostPaths),
    isOnDelete: declared?.isOnDelete === true,
  };
  const claim = traits
    .flatMap(({ claims }) => claims)
    .find((name) => evidence.deletedClaims.has(`${namespace}/${name}`));
  const loss = claim && `its PersistentVolumeClaim ${claim} is being deleted, and goes when the pod stops`;
  const obstacle = loss ?? declared?.obstacle;
  const procedure = (loss ? undefined : procedureOf(signs, system !== undefined)) ?? (obstacle && 'fix-first');
  const isSkipped =
    declared?.isSkipped ||
    traits.some(({ flags }) => flags.includes(SKIP_RESTART_ANNOTATION)) ||
    skipped.some((entry) => namesWorkload(entry, owner));
  return {
    owner,
    restartable,
    ...(system && { system }),
    ...(evidence.hasRole && { usesApi: apiUseOf(pods, evidence.hasRole, evidence.callers) }),
    ...(isSkipped && { isSkipped }),
    ...(manager && { managedBy: `${manager.kind}/${manager.name}` }),
    ...(obstacle && { obstacle }),
    ...(procedure && { procedure }),
  };
}

function apiUseOf(pods: PodGroup, hasRole: HasRole, callers: Callers): NonNullable<WorkloadFacts['usesApi']> {
  if (pods.traits.some(({ account }) => hasRole(pods.namespace, account))) return 'role';
  if (pods.traits.some(({ asksForCredentials }) => asksForCredentials)) return 'mount';
  return callers.includes(pods) && 'request';
}
