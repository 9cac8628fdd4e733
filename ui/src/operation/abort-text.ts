import { JOIN_TARGETS } from '../../../api/v1alpha1/targets.ts';
import type { Aborted, Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';

/** What an abort would do now. */
export function abortEffect({
  stage,
  targets,
  compromised,
}: Pick<Operation, 'stage' | 'targets' | 'compromised'>): string {
  if (targets.length === 0) return 'The repair stops. Nodes that were repaired stay repaired.';
  if (stage === 'Pending')
    return `No node has changed yet, so the cluster keeps all of its current secrets.${compromised ? ' The leaked ones then still work.' : ''}`;
  const joinSecrets =
    stage === 'Accepting'
      ? 'Join secrets are never rolled back: if Ichor has begun to replace them, it finishes that.'
      : 'The join secrets keep their new values.';
  return [
    'The cluster keeps its current CAs and keys, and the new ones are discarded.',
    JOIN_TARGETS.some((target) => targets.includes(target)) && joinSecrets,
    compromised && 'The leaked CAs and keys then still work.',
  ]
    .filter(Boolean)
    .join(' ');
}

/** Which credentials an abort has left valid. */
export function credentialsAfter({ discarded }: Pick<Aborted, 'discarded'>): string {
  return discarded.some((target) => target === 'talos' || target === 'kubernetes')
    ? 'The talosconfig and the kubeconfig from before this rotation stayed valid.'
    : 'The abort changed no credentials, so keep using your current talosconfig and kubeconfig.';
}
