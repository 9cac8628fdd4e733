import { newRootCaOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { mayPredate, type PodObject, tokenLifetimes } from '../../../pkg/kube/index.ts';
import { mayKeepCopy } from '../../../pkg/kube/workloads/owners.ts';
import { mountsRootCa } from '../../../pkg/kube/workloads/pods.ts';
import { wasRestartedInPlace } from '../../../pkg/kube/workloads/stopped-containers.ts';
import { rootCaFinalAt } from '../../rotation/ca/stages/root-ca-bundle.ts';
import { CLOCKS_APART_MS } from '../../rotation/gates/clocks-agree.ts';
import type { PodSecret } from '../../rotation/outcomes/switches.ts';

const SECRETS: readonly PodSecret[] = ['ca', 'key'];

/** What a pod may have kept from before a completed operation. */
export interface OldSecrets {
  /** The secrets that its running containers may have read before they changed. */
  readonly read: readonly PodSecret[];
  /** Those that its init containers may have copied by then, if the other containers have restarted since. */
  readonly copied: readonly PodSecret[];
}

/** Reads that from the pod's times and from Ichor's mark on it. */
export function oldSecretsOf(pod: PodObject, operation: TalosOperation): OldSecrets {
  const { caRotation, keyRotation, completedAt = '' } = operation.status;
  const startedAt = Date.parse(operation.metadata.creationTimestamp);
  const publishedAt = Date.parse(rootCaFinalAt(operation) ?? completedAt);
  const newestOldAt = caRotation.stalePodCutoff && Date.parse(caRotation.stalePodCutoff.createdAt);
  // `signingSince` is by the cluster's clock, so it needs no allowance for skew.
  const signingSince = keyRotation?.signingSince;
  const signedAt = Date.parse(signingSince ?? '');
  const hasCa = mountsRootCa(pod);
  const hasToken = Boolean(signingSince) && tokenLifetimes(pod).length > 0;
  const read = {
    ca: hasCa && mayPredate(pod, publishedAt, CLOCKS_APART_MS, newestOldAt),
    key: hasToken && mayPredate(pod, signedAt, 0) && !wasRestartedInPlace(pod, 'key', startedAt),
  };
  // The root CA bundle gives new pods both CAs soon after the start. One that Ichor had to restart came before it.
  const trustedAt = caRotation.rootCaBundle && !wasRestartedInPlace(pod, 'ca', startedAt) ? startedAt : publishedAt;
  const copy = {
    ca: hasCa && newRootCaOf(caRotation) !== undefined && mayKeepCopy(pod, trustedAt, CLOCKS_APART_MS, newestOldAt),
    key: hasToken && mayKeepCopy(pod, signedAt, 0),
  };
  return { read: SECRETS.filter((each) => read[each]), copied: SECRETS.filter((each) => copy[each]) };
}
