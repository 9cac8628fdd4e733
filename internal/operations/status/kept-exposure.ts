import type { Finding } from '../../../api/v1alpha1/index.ts';

/** What a reading could not check: these nodes, or all of them. */
export type Unchecked = readonly { readonly name: string; readonly role: string }[] | 'all';

/**
 * The findings of a reading, after the earlier ones about leaked secrets that it could not disprove. A TalosCluster does
 * not store the nodes of such a finding, so it keeps one while a control plane is unchecked.
 */
export function withKeptExposure<Found extends Pick<Finding, 'kind' | 'operation' | 'nodes'>>(
  earlier: readonly Found[],
  findings: readonly Found[],
  unchecked: Unchecked,
): Found[] {
  // A finding about an operation comes from the store.
  const isOfNodes = ({ kind, operation }: Found): boolean => kind === 'Exposed' && operation === undefined;
  const mayHold = ({ nodes }: Found): boolean =>
    unchecked === 'all' || unchecked.some(({ name, role }) => nodes?.includes(name) ?? role === 'controlplane');
  return [...(findings.some(isOfNodes) ? [] : earlier.filter(isOfNodes).filter(mayHold)), ...findings];
}
