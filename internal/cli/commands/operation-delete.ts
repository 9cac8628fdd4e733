import {
  ACCESS_OPTIONS,
  BUNDLE_OPTIONS,
  type Command,
  OUTPUT_OPTION,
  RECIPIENT_OPTION,
  TAKE_OVER_OPTION,
  TARGET_OPTIONS,
  TIMEOUT_OPTION,
  VERBOSE_OPTION,
} from '../command.ts';

/** `ichor operation abort` */
export const operationDelete: Command = {
  path: ['operation', 'abort'],
  alias: 'delete',
  summary: 'abort a rotation and roll it back, or delete a completed operation',
  details: `Aborting removes the new CAs or keys from every node, deletes the rotation record and
uncordons a node that was being rebooted. Ichor waits five minutes for an unreachable node.
If that node may already issue certificates from a new CA, Ichor waits until it is
reachable or removed from the cluster.
You cannot abort past the point of no return. That is Issuing for keys, the Kubernetes CA
and the etcd CA, and Dropping for the other CAs. Join secrets are never rolled back: once
they have begun to change, an abort finishes replacing them.`,
  argument: {
    name: '[NAME]',
    summary: 'the operation or its cluster (default: the one in progress; for delete, otherwise the newest)',
  },
  options: [
    ...TARGET_OPTIONS,
    VERBOSE_OPTION,
    { flags: '-y, --yes', summary: 'skip the confirmation prompt' },
    TIMEOUT_OPTION,
    TAKE_OVER_OPTION,
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    RECIPIENT_OPTION,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { deleteOperation } = await import('../operation/delete.ts');
    return deleteOperation(invocation);
  },
};
