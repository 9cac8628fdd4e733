import { type ClientState, ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { isAtLeast, rolloutOf, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type Activity, certificateId, talosMark, UNKNOWN_ROLE, type Use } from './model.ts';

/** The facts about a rotation that tell old credentials from new ones. Times are milliseconds since the epoch. */
export interface Timeline {
  readonly targets: readonly string[];
  readonly startedAt: number;
  /** Until then only Ichor can issue from the new CAs, and nothing signs with the new key. */
  readonly issuingAt: number | undefined;
  /** From then on every API server signs tokens with the new key. */
  readonly signingAt: number | undefined;
  /** The IDs of the credentials that Ichor issued from the new CAs. */
  readonly issued: ReadonlySet<string>;
}

export function timelineOf(operation: TalosOperation, recordedIssuingAt?: string): Timeline {
  const { metadata, status } = operation;
  const talos = status.caRotation.certificates.find(({ name }) => name === 'talos');
  const certificates = metadata.annotations[ISSUED_ANNOTATION]?.split(',') ?? [];
  const signingAt = status.keyRotation?.signingSince;
  // If the time was not recorded, an earlier one turns "old" into "unknown", never into "new".
  const estimate = (status.stage === 'Issuing' && rolloutOf(status).stageStartedAt) || metadata.creationTimestamp;
  return {
    targets: targetsOfOperation(operation),
    startedAt: Date.parse(metadata.creationTimestamp),
    issuingAt: isAtLeast(status.stage, 'Issuing') ? Date.parse(recordedIssuingAt ?? estimate) : undefined,
    signingAt: signingAt === undefined ? undefined : Date.parse(signingAt),
    issued: new Set([...certificates.map(certificateId), ...(talos === undefined ? [] : [talosMark(talos.new)])]),
  };
}

/** What a rotation means for one caller; `undefined` if nothing. A log names a credential, but never its issuer. */
export function stateOf(use: Use, credentials: Activity['credentials'], timeline: Timeline): ClientState | undefined {
  const { targets, startedAt, issuingAt = Number.POSITIVE_INFINITY, signingAt, issued } = timeline;
  if (use.isOwn) return undefined;
  const known = credentials.get(use.credentialId);
  // Without an ID, a later request may have used another credential than an earlier one.
  const seenAt = use.credentialId === '' ? use.lastSeen : (known?.firstSeen ?? use.firstSeen);
  const oldBefore = (time: number): ClientState => (seenAt < time ? 'old' : 'unknown');

  if (use.api === 'talos') {
    if (!targets.includes('talos')) return undefined;
    if (use.credentialId !== '') return issued.has(use.credentialId) ? 'switched' : 'old';
    return oldBefore(use.user === UNKNOWN_ROLE ? startedAt : issuingAt);
  }
  const trust = targets.includes('kubernetes') ? 'needs-ca' : undefined;
  switch (use.credential) {
    case 'certificate':
      if (trust === undefined) return undefined;
      return issued.has(use.credentialId) ? 'switched' : oldBefore(issuingAt);
    case 'unknown':
      return trust && oldBefore(startedAt);
    case 'token':
      if (!targets.includes('service-account')) return trust;
      return signingAt !== undefined && (known?.issuedAt ?? 0) >= signingAt ? 'switched' : oldBefore(issuingAt);
    case 'bootstrap-token':
      return targets.includes('bootstrap-token') ? (use.firstSeen < startedAt ? 'old' : 'unknown') : trust;
    case 'external':
      return trust;
    case 'pod-token':
    case 'rejected':
      return undefined;
  }
}
