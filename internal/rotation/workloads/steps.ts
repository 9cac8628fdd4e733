import type { DataPod } from '../../../api/v1alpha1/index.ts';
import { type Advice, KEPT_BY_FLUX, type Product, type Signs } from '../../../pkg/kube/products/product.ts';
import { PRODUCTS, productTraits } from '../../../pkg/kube/products/table.ts';
import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import { giveUpCommand, stopCommand, volumesText } from './data.ts';
import { skipCommand } from './skip.ts';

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
  // `dataStepOf` words these two. The second is for a pod that Ichor could not restart in place, but could replace.
  'in-place': {},
  'not-stopped': {},
  'init-copy': {
    advice: {
      note: "only if it has lost the API, replace its pods, which may use an init container's old copy of the CA or token",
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

/** The procedure for a workload that holds data. A known product keeps its own, and any other keeps its pods. */
export function procedureWithData(procedure: Procedure | undefined): Procedure {
  return procedure !== undefined && procedure in PRODUCTS ? procedure : 'in-place';
}

/** Whether other pods' volumes may depend on a workload with this procedure. */
export function isStorage(procedure: Procedure | undefined): boolean {
  return ROWS.get(procedure)?.advice?.isStorage === true;
}

/** Whether a workload with this procedure is a CSI node plugin. */
export function isCsiPlugin(procedure: string | undefined): boolean {
  return procedure === ('csi-plugin' satisfies Procedure);
}

/** What decides a workload's step. */
interface Stepped {
  readonly owner: string;
  readonly procedure?: string | undefined;
  readonly dataPods?: readonly DataPod[] | undefined;
}

/** The step for a workload. Its name comes from an owner reference and is pasted into a shell, so it is checked. */
export function stepOf(workload: Stepped): Step {
  const { owner, procedure, dataPods } = workload;
  if (procedure === 'in-place' || procedure === 'not-stopped') return dataStepOf(workload);
  const row: Advice = ROWS.get(procedure)?.advice ?? { command: rolloutRestart };
  const { namespace, kind, name, isCustom } = splitOwner(owner);
  const isShellSafe = /^[a-z0-9-]+$/.test(namespace) && /^\w+$/.test(kind) && /^[a-z0-9][a-z0-9.-]*$/.test(name);
  const command = (isShellSafe && row.command?.(namespace, name, isCustom ? '' : kind)) || null;
  const loss = dataPods && !row.keepsPods && lossRemark(workload);
  const note = [row.note ?? (command === null && 'recreate its pods'), loss].filter(Boolean).join('; ');
  return { command, ...(note && { note }) };
}

/** The step that keeps a workload's pods. An operation of an earlier release has stored no pods. */
function dataStepOf(workload: Stepped): Step {
  const { owner, dataPods = [] } = workload;
  const command = stopCommand(splitOwner(owner).namespace, dataPods) ?? null;
  const way = command
    ? 'this restarts only its containers'
    : 'stop each of its containers by its ID, as talosctl -n ADDRESS containers -k lists it, with talosctl restart -k ID -n ADDRESS';
  const cure = dataPods.some(({ containers }) => containers === undefined)
    ? 'save it before you replace the pod'
    : `${way}; do that at least four minutes after the CA or key has changed`;
  return { command, note: lossRemark(workload, `, so ${cure}`) };
}

/** Says what a new pod would lose, and how to accept that if Ichor would then replace the pod. */
export function lossRemark({ owner, procedure, dataPods = [] }: Stepped, cure: string = ''): string {
  const loss = `a new pod would start without the data in ${dataPods.length > 0 ? volumesText(dataPods) : 'its emptyDir'}${cure}`;
  const names = procedure === 'not-stopped' ? dataPods.map(({ name }) => name) : [];
  const offer = `to let Ichor erase that data instead, run ${giveUpCommand(splitOwner(owner).namespace, names)}`;
  return names.length > 0 ? `${loss}; ${offer}` : loss;
}

/** The step for a workload that holds the switch. One that leaves its pods running ends with the skip annotation. */
export function awaitedStepOf(workload: Stepped, annotation: string): Step {
  const step = stepOf(workload);
  const skip = ROWS.get(workload.procedure)?.advice?.keepsPods && skipCommand(workload, annotation);
  return skip && step.command ? { ...step, command: `${step.command} && ${skip}` } : step;
}

/** A step in one clause. */
export function stepClause({ command, note }: Step): string {
  return command === null ? (note ?? '') : `run ${command}${note ? ` (${note})` : ''}`;
}
