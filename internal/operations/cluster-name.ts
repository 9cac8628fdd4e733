import type { ClusterView } from './cluster-view.ts';
import { OperationError } from './error.ts';

/** A name of the cluster, and its source. */
export interface ClusterName {
  readonly name: string;
  /** The source of the name, for messages: `its control planes`, one node, or a local source if no node was queried. */
  readonly by: string;
}

/** The NAME argument is not the name of the cluster. */
export class ClusterNameError extends OperationError {}

const ADVICE =
  'Select the right directory with --dir. If this is the cluster that you meant, use --dir and omit NAME. Nothing was changed.';

/**
 * Checks that NAME, if given, is one of the cluster's names, so that a command never changes the wrong cluster or
 * exports its keys. Errors: `refused`, with every name that was found.
 */
export function checkClusterName(
  asked: string | undefined,
  found: readonly ClusterName[],
  advice: string = ADVICE,
): void {
  if (asked === undefined || found.some(({ name }) => name === asked)) return;
  const names = found.map(({ name, by }) => `"${name}" according to ${by}`).join(' and ');
  throw new ClusterNameError('refused', `"${asked}" does not match: this cluster is ${names}`, advice);
}

/** As {@link checkClusterName}, with the name that the control planes report. They are queried only if needed. */
export async function checkLiveName(asked: string | undefined, view: Pick<ClusterView, 'clusterName'>): Promise<void> {
  if (asked === undefined) return;
  checkClusterName(asked, [{ name: await view.clusterName(), by: 'its control planes' }]);
}
