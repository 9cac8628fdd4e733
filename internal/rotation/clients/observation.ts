import type { ClientsStatus } from '../../../api/v1alpha1/clients.ts';
import type { AccessChanges, AccessList } from '../access/model.ts';

/** What an observation holds about clients and other access. A simulated cluster has none of it. */
export interface ClientObservation {
  /** From the last read of the logs, which runs in the background. */
  readonly clients?: ClientsStatus | undefined;
  /** Read before a rotation after a leak starts. */
  readonly access?: AccessList | undefined;
  /** Read when such a rotation ends. */
  readonly accessChanges?: AccessChanges | undefined;
  /** Nodes that an earlier rotation after a leak did not confirm, and that lack a current secret. */
  readonly unconfirmed?: readonly string[] | undefined;
}
