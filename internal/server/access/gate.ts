import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect';
import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import type { ClusterOverview, ClusterRef, Fleet, FleetCluster } from '../../operations/fleet/fleet.ts';
import { type Access, bearerToken, type Caller } from './access.ts';

/** A right on one of Ichor's resources, in the namespace of the request. */
export interface Right {
  readonly verb: 'get' | 'list' | 'watch' | 'create' | 'patch' | 'delete' | 'acknowledge' | 'approve';
  /** Defaults to `talosoperations`. */
  readonly resource?: 'talosclusters' | 'rotationpolicies';
}

/** A caller who has the right, and the cluster that the request names. */
export interface Admitted {
  readonly caller: Caller;
  readonly cluster: FleetCluster;
}

/** A caller who may see the clusters of the request's namespace. */
export interface AdmittedToList {
  readonly caller: Caller;
  readonly list: () => Promise<readonly ClusterOverview[]>;
}

/** The handlers' only way to the fleet, so that none of them can skip the access check. */
export interface Gate {
  identify(context: HandlerContext): Promise<Caller>;
  admitToList(namespace: string, context: HandlerContext, verb: 'list' | 'watch'): Promise<AdmittedToList>;
  /** Authorizes before any lookup, so that a refusal does not reveal what exists. */
  admit(
    request: ClusterRef & { readonly name?: string },
    context: HandlerContext,
    ...rights: [Right, ...Right[]]
  ): Promise<Admitted>;
}

const [group = ''] = API_VERSION.split('/');

export function createGate(access: Access, fleet: Fleet): Gate {
  const identify: Gate['identify'] = async ({ requestHeader }) => access.authenticate(bearerToken(requestHeader));
  return {
    identify,
    async admitToList(asked, context, verb) {
      const namespace = asked || (fleet.namespace ?? '');
      const caller = await identify(context);
      if (namespace !== '') checkNames({ namespace });
      await caller.authorize({ verb, group, resource: 'talosclusters', namespace });
      return { caller, list: () => fleet.list(namespace) };
    },
    async admit({ namespace, cluster, name }, context, ...rights) {
      const caller = await identify(context);
      checkNames(fleet.kind === 'kubernetes' ? { namespace, cluster, name } : { name });
      for (const { verb, resource = 'talosoperations' } of rights)
        await caller.authorize({
          verb,
          group,
          resource,
          namespace,
          name: resource === 'talosclusters' ? cluster : name,
        });
      return { caller, cluster: await fleet.open({ namespace, cluster }) };
    },
  };
}

function checkNames(fields: Readonly<Record<string, string | undefined>>): void {
  for (const [field, value] of Object.entries(fields)) {
    if (value === undefined || /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/.test(value)) continue;
    const problem = value === '' ? 'is required' : 'must be at most 253 lower-case letters, digits, dashes and dots';
    throw new ConnectError(`The field "${field}" ${problem}.`, Code.InvalidArgument);
  }
}
