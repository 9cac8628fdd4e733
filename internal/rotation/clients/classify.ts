import { type ClientState, ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { isAtLeast, rolloutOf, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type Activity, certificateId, nodeOfUser, talosMark, UNKNOWN_ROLE, type Use } from './model.ts';
import { clientTargets, MARKED_CA, targetOf } from './targets.ts';

/** The facts about a rotation that tell old credentials from new ones. Times are milliseconds since the epoch. */
export interface Timeline {
  readonly targets: readonly string[];
  readonly startedAt: number;
  /** When Issuing began. Before that, only Ichor can issue from the new CAs, and nothing signs with the new key. */
  readonly issuingAt?: number | undefined;
  /** The time from which every API server signs tokens with the new key. */
  readonly signingAt?: number | undefined;
  /** The IDs of the credentials that Ichor issued from the new CAs. */
  readonly issued: ReadonlySet<string>;
}

export function timelineOf(operation: TalosOperation): Timeline {
  const { metadata, status } = operation;
  const talos = status.caRotation.certificates.find(({ name }) => name === MARKED_CA);
  const certificates = metadata.annotations[ISSUED_ANNOTATION]?.split(',') ?? [];
  const signingAt = status.keyRotation?.signingSince;
  // Estimate when Issuing began, in case that was not recorded. Too early is safe: a credential may then count as
  // unknown instead of old, but never as new.
  const estimate = (status.stage === 'Issuing' && rolloutOf(status).stageStartedAt) || metadata.creationTimestamp;
  return {
    targets: targetsOfOperation(operation),
    startedAt: Date.parse(metadata.creationTimestamp),
    issuingAt: isAtLeast(status.stage, 'Issuing') ? Date.parse(status.clients?.issuingAt ?? estimate) : undefined,
    signingAt: signingAt === undefined ? undefined : Date.parse(signingAt),
    issued: new Set([...certificates.map(certificateId), ...(talos === undefined ? [] : [talosMark(talos.new)])]),
  };
}

/**
 * Classifies a caller's credential, for example as old or switched; `undefined` if the rotation does not affect it.
 * This is inferred from IDs and times, because a log never names a credential's issuer.
 */
export function stateOf(use: Use, credentials: Activity['credentials'], timeline: Timeline): ClientState | undefined {
  if (use.isOwn || use.credential === 'pod-token' || use.credential === 'rejected') return undefined;
  // A kubelet behind a load balancer is listed as a client, but it renews its own certificate.
  if (nodeOfUser(use.user) !== undefined) return undefined;
  const { targets, startedAt, issuingAt = Number.POSITIVE_INFINITY, signingAt = Number.POSITIVE_INFINITY } = timeline;
  const target = targetOf(use, targets);
  if (target === undefined) {
    return clientTargets(targets).some(({ api, isServerCa }) => isServerCa && api === use.api) ? 'needs-ca' : undefined;
  }
  const { firstSeen = use.firstSeen, issuedAt } = credentials.get(use.credentialId) ?? {};
  if (timeline.issued.has(use.credentialId) || (issuedAt !== undefined && issuedAt >= signingAt)) return 'switched';
  if (target.isNamedByUser) return firstSeen < startedAt ? 'old' : 'unknown';
  // Without a credential ID, judge by the latest request, because the caller may have changed credentials.
  const seenAt = use.credentialId === '' ? use.lastSeen : firstSeen;
  // Older Talos and Kubernetes versions do not log enough to recognize a credential from the hand-off. Such a
  // credential counts as old only if it was seen before the rotation started.
  const isUnidentified = use.user === UNKNOWN_ROLE || use.credential === 'unknown';
  return seenAt < (isUnidentified ? startedAt : issuingAt) ? 'old' : 'unknown';
}
