import { type CaRotationStatus, isAtLeast, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { listPodOwners, mayPredate } from '../../pkg/kube/index.ts';
import { viaAny } from '../engine/observe/kubernetes.ts';
import { ownerText } from '../engine/observe/workloads.ts';
import { rootCaFinalAt } from '../rotation/ca/stages/root-ca-bundle.ts';
import { CLOCKS_APART_MS } from '../rotation/gates/clocks-agree.ts';
import type { Observation } from '../rotation/observation.ts';
import type { ClusterContext } from './cluster-view.ts';

type Listed = NonNullable<CaRotationStatus['staleWorkloads']>;

/** Workloads that may lack the new Kubernetes CA, and what to do about them. */
export interface StaleWorkloads {
  readonly total: number;
  readonly advice: string;
  /** `command` is `null` where only the pods' own controller or creator can replace them. */
  readonly items: readonly { readonly owner: string; readonly command: string | null }[];
}

/** The workloads that an operation recorded, or those in `listed`. `undefined` if there are none. */
export function staleWorkloadsOf(
  operation: TalosOperation,
  listed: Listed | undefined = operation.status.caRotation.staleWorkloads,
): StaleWorkloads | undefined {
  if (listed === undefined || listed.total === 0) return undefined;
  return {
    total: listed.total,
    advice: adviceOf(operation),
    items: listed.owners.map((owner) => ({ owner, command: restartCommand(owner) })),
  };
}

function adviceOf({ spec, status }: TalosOperation): string {
  if (spec.rotation?.compromised && isAtLeast(status.stage, 'Issuing'))
    return 'Those that read ca.crt only at startup trust the leaked CA until you restart them.';
  if (isAtLeast(status.stage, 'Issuing'))
    return 'Those that read ca.crt only at startup have no API access until you restart them.';
  const state = status.caRotation.rootCaBundle?.state;
  return state === 'Published' || state === 'Publishing'
    ? 'Restart them now. Those that read ca.crt only at startup will otherwise lose API access in Issuing.'
    : 'Without the root CA bundle, a restart helps only after Issuing has published the new CA.';
}

/**
 * The `kubectl rollout restart` command for a workload, or `null`. The names are checked, because they come from owner
 * references and the command is pasted into a shell.
 */
function restartCommand(owner: string): string | null {
  const [, namespace, kind, name] =
    /^([a-z0-9-]+)\/(Deployment|StatefulSet|DaemonSet)\/([a-z0-9.-]+)$/.exec(owner) ?? [];
  return kind === undefined ? null : `kubectl -n ${namespace} rollout restart ${kind.toLowerCase()}/${name}`;
}

/** The workloads that still need a restart after the latest Kubernetes CA rotation. Falls back to its recorded list. */
export async function currentStaleWorkloads(
  { store, view }: Pick<ClusterContext, 'store' | 'view'>,
  observation: Observation,
): Promise<StaleWorkloads | undefined> {
  const { stalePods } = observation.kubernetes;
  if (stalePods?.known)
    return staleWorkloadsOf(observation.operation, listOf(stalePods.value.map(({ owner }) => owner)));
  const last = (await store.listOperations())
    .filter(({ status }) => status.caRotation.targets.includes('kubernetes'))
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    .at(-1);
  const recorded = last?.status.caRotation.staleWorkloads;
  if (last === undefined || recorded === undefined || recorded.total === 0) return undefined;
  const publishedAt = Date.parse(rootCaFinalAt(last) ?? last.status.completedAt ?? '');
  if (Number.isNaN(publishedAt)) return staleWorkloadsOf(last);
  const ask = observation.machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
  const live = await viaAny({ session: view.session, ask }, (client) =>
    listPodOwners(client, {}, (pod) => mayPredate(pod, publishedAt, CLOCKS_APART_MS)),
  );
  if (!live.known) return staleWorkloadsOf(last);
  // Also include workloads with pods older than the operation, because the list in its status may be truncated.
  const startedAt = Date.parse(last.metadata.creationTimestamp);
  const left = live.value.filter((each) => each.oldestStartAt < startedAt || recorded.owners.includes(ownerText(each)));
  return staleWorkloadsOf(last, listOf(left.map(ownerText)));
}

function listOf(owners: string[]): Listed {
  return { total: owners.length, owners };
}
