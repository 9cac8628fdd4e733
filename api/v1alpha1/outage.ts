/** The message of the first finding in each outage. The UI makes it a heading. */
export const QUORUM_LOST = 'etcd has lost quorum';
export const NO_CONTROL_PLANE = 'no control plane answers';

/** A fault that takes the whole Kubernetes API down. */
export type Outage = 'no-quorum' | 'no-control-plane';

/**
 * The outage that keeps the nodes from being listed, if there is one. The finding about that list names its cause:
 * `NotReady` for a lost quorum, and `Unreadable` if no control plane answers.
 */
export function outageOf(
  findings: readonly { readonly kind: string; readonly causedBy?: string | undefined }[],
): Outage | undefined {
  const causes = findings.flatMap(({ kind, causedBy }) => (kind === 'Unreadable' ? [causedBy] : []));
  if (causes.includes('NotReady')) return 'no-quorum';
  return causes.includes('Unreadable') ? 'no-control-plane' : undefined;
}
