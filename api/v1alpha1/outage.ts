/** The findings that code must tell from others of their kind. A message is only for printing. */
export const FINDING_REASONS = ['QuorumLost', 'NoControlPlane', 'NodeUnreachable', 'NodesUnlisted'] as const;

/** The message of a lost quorum. The UI makes it a heading. */
export const QUORUM_LOST = 'etcd has lost quorum';

/** A fault that takes the whole Kubernetes API down. */
export type Outage = Extract<(typeof FINDING_REASONS)[number], 'QuorumLost' | 'NoControlPlane'>;

/** The outage that these findings report, if any. */
export function outageOf(findings: readonly { readonly reason?: string | undefined }[]): Outage | undefined {
  return findings.map(({ reason }) => reason).find((each) => each === 'QuorumLost' || each === 'NoControlPlane');
}
