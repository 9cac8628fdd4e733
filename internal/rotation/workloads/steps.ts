import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { type Advice, KEPT_BY_FLUX, type Product, type Signs } from '../../../pkg/kube/products/product.ts';
import { PRODUCTS, productTraits } from '../../../pkg/kube/products/table.ts';
import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';

/** How an owner restarts one workload. At least one of the two is set. */
export interface Step {
  readonly command: string | null;
  /** What to do in place of a command, or to mind when running it. */
  readonly note?: string;
}

function rolloutRestart(namespace: string, name: string, kind: string): string | undefined {
  return ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind)
    ? `kubectl -n ${namespace} rollout restart ${kind.toLowerCase()}/${name} ${KEPT_BY_FLUX}`
    : undefined;
}

/** The advice for known products, and then for any other workload. The names are stored in an operation's status. */
const PROCEDURES = {
  ...PRODUCTS,
  operator: {
    matches: ({ group }) => group !== '',
    advice: {
      note: 'restart it through its operator, for example by changing a pod annotation in its custom resource',
    },
  },
  'on-delete': {
    matches: ({ isOnDelete }) => isOnDelete,
    advice: { note: 'delete its pods one at a time, and wait until each new pod is ready' },
  },
  job: { matches: ({ kind }) => kind === 'Job', advice: { note: 'let it finish, or run it again' } },
  'in-place': {
    advice: {
      note: 'a new pod would start without its database, so stop each of its containers with talosctl restart -k instead, at least four minutes after the CA or key has changed',
    },
  },
  budget: { advice: { note: 'add a replica, or restart it when its users can accept the interruption' } },
  'fix-first': { advice: { note: 'leave its pods running until you have fixed that, and then restart it' } },
} as const satisfies Record<string, Partial<Product>>;

/** A way to restart a workload other than a plain rollout. */
export type Procedure = keyof typeof PROCEDURES;

const ROWS: ReadonlyMap<string | undefined, Partial<Product>> = new Map(Object.entries(PROCEDURES));

/** The procedure for a workload with these signs. Networking and DNS never count as storage, whatever they mount. */
export function procedureOf(signs: Signs, isSystem: boolean): Procedure | undefined {
  if (productTraits(signs).acceptsRollout) return undefined;
  return (Object.keys(PROCEDURES) as Procedure[]).find((name) => {
    const { matches, advice } = ROWS.get(name) ?? {};
    return advice && matches?.(signs) && advice.when?.(signs) !== false && !(isSystem && advice.isStorage);
  });
}

/** Whether other pods' volumes may depend on a workload with this procedure. */
export function isStorage(procedure: Procedure | undefined): boolean {
  return ROWS.get(procedure)?.advice?.isStorage === true;
}

/** Whether a workload with this procedure is a CSI node plugin. */
export function isCsiPlugin(procedure: string | undefined): boolean {
  return procedure === ('csi-plugin' satisfies Procedure);
}

/** The step for a workload. Its name comes from an owner reference and is pasted into a shell, so it is checked. */
export function stepOf({
  owner,
  procedure,
}: {
  readonly owner: string;
  readonly procedure?: string | undefined;
}): Step {
  const row: Advice = ROWS.get(procedure)?.advice ?? { command: rolloutRestart };
  const { namespace, kind, name, isCustom } = splitOwner(owner);
  const isShellSafe = /^[a-z0-9-]+$/.test(namespace) && /^\w+$/.test(kind) && /^[a-z0-9][a-z0-9.-]*$/.test(name);
  const command = (isShellSafe && row.command?.(namespace, name, isCustom ? '' : kind)) || null;
  const note = row.note ?? (command === null ? 'recreate its pods' : undefined);
  return { command, ...(note && { note }) };
}

/** The command that gives a workload the skip annotation. `undefined` if only its pods can have it. */
export function skipCommand(owner: string): string | undefined {
  const { namespace, kind, name, isCustom } = splitOwner(owner);
  const isRead = !isCustom && ['Deployment', 'StatefulSet', 'DaemonSet', 'Pod'].includes(kind);
  return isRead && /^[\w./-]+$/.test(owner)
    ? `kubectl -n ${namespace} annotate ${kind.toLowerCase()}/${name} ${SKIP_RESTART_ANNOTATION}=true --overwrite ${KEPT_BY_FLUX}`
    : undefined;
}

/** The step for a workload that holds the switch. One that leaves its pods running ends with the skip annotation. */
export function awaitedStepOf(workload: Parameters<typeof stepOf>[0]): Step {
  const step = stepOf(workload);
  const skip = ROWS.get(workload.procedure)?.advice?.keepsPods && skipCommand(workload.owner);
  return skip && step.command ? { ...step, command: `${step.command} && ${skip}` } : step;
}

/** A step in one clause. */
export function stepClause({ command, note }: Step): string {
  return command === null ? (note ?? '') : `run ${command}${note ? ` (${note})` : ''}`;
}
