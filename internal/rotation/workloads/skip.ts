import { newRootCaOf, SKIP_RESTART_ANNOTATION, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { KEPT_BY_FLUX } from '../../../pkg/kube/products/product.ts';
import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';

// The skip annotation that Ichor prints names its rotation, so that nobody has to remove it before the next one.

const SCOPED = `${SKIP_RESTART_ANNOTATION}=for-`;
const SHOWN_DIGITS = 12;

/** The part of an operation that tells it from the others. */
export interface Scope {
  readonly metadata: Pick<TalosOperation['metadata'], 'uid'>;
  readonly status: Pick<TalosOperation['status'], 'keyRotation'> & {
    readonly caRotation: Pick<TalosOperation['status']['caRotation'], 'certificates'>;
  };
}

/** A rotation that replaces neither secret restarts nothing, but its reboots have outcomes that an owner may dismiss. */
function fingerprintOf({ metadata, status }: Scope): string {
  const digits = metadata.uid.replaceAll(/[^0-9a-f]/g, '').padEnd(SHOWN_DIGITS, '0');
  return newRootCaOf(status.caRotation) ?? status.keyRotation?.serviceAccount?.new ?? digits;
}

/** The annotation for this rotation, as `KEY=VALUE`. */
export function skipAnnotation(operation: Scope): string {
  return `${SCOPED}${fingerprintOf(operation).slice(0, SHOWN_DIGITS)}`;
}

/** Whether the flags of a pod or a workload skip it in this rotation. Without one, only a permanent skip counts. */
export function isSkippedIn(operation: Scope | undefined, flags: readonly string[]): boolean {
  const own = operation && `${SCOPED}${fingerprintOf(operation)}`;
  return flags.some((flag) => flag === SKIP_RESTART_ANNOTATION || (flag.startsWith(SCOPED) && own?.startsWith(flag)));
}

/** Whether they skip it in any rotation. */
export function hasAnySkip(flags: readonly string[]): boolean {
  return flags.some((flag) => flag === SKIP_RESTART_ANNOTATION || flag.startsWith(SCOPED));
}

/**
 * The command that gives a workload this annotation. Ichor reads no custom resource, so for one of those the command
 * names the pods. `undefined` if it would need them, and they are not known.
 */
export function skipCommand(
  { owner, podNames = [] }: { readonly owner: string; readonly podNames?: readonly string[] | undefined },
  annotation: string,
): string | undefined {
  const { namespace, kind, name, isCustom } = splitOwner(owner);
  const isRead = !isCustom && ['Deployment', 'StatefulSet', 'DaemonSet', 'Pod'].includes(kind);
  const objects = isRead ? [`${kind.toLowerCase()}/${name}`] : podNames.map((pod) => `pod/${pod}`);
  return objects.length > 0 && [namespace, ...objects].every((each) => /^[\w./-]+$/.test(each))
    ? `kubectl -n ${namespace} annotate ${objects.join(' ')} ${annotation} --overwrite ${KEPT_BY_FLUX}`
    : undefined;
}
