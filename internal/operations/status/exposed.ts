import { KEY_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import type { ExposedSecret } from '../../engine/leaks/exposure.ts';
import { someNames } from '../../rotation/names.ts';

/** One sentence for each group of nodes that hold the same leaked secrets. */
export function exposedLines(exposed: readonly ExposedSecret[]): string[] {
  return [...Map.groupBy(exposed, ({ nodes }) => someNames(nodes))].map(
    ([nodes, group]) => `the leaked ${targetsOf(group).join(', ')} on ${nodes}`,
  );
}

/** An ichor command that removes leaked secrets. */
export interface ExposureStep {
  readonly words: string;
  /** What must happen first. */
  readonly after?: string;
}

/** A repair for the leaked secrets that were replaced, and rotations for the others. */
export function exposureSteps(
  exposed: readonly ExposedSecret[],
  machines: readonly { readonly role: string; readonly version: string | null }[],
): ExposureStep[] {
  const inUse = targetsOf(exposed.filter(({ isCurrent }) => isCurrent));
  const repair = exposed.some(({ isCurrent }) => !isCurrent) ? [{ words: 'config apply' }] : [];
  const rotate = (wanted: (target: string) => boolean, after?: string): ExposureStep[] => {
    const targets = inUse.filter(wanted).join(',');
    return targets === '' ? [] : [{ words: `cluster rotate --only ${targets} --compromised`, ...(after && { after }) }];
  };
  const hasOverlap = machines.every(
    ({ role, version }) => role !== 'controlplane' || version === null || talosHas(version, 'kubernetesDocuments'),
  );
  if (hasOverlap) return [...repair, ...rotate(() => true)];
  return [
    ...repair,
    ...rotate((target) => !KEY_TARGETS.some((key) => key === target)),
    ...rotate((target) => target === 'service-account'),
    ...rotate((target) => target === 'etcd-encryption', 'upgrade the control planes to Talos 1.14'),
  ];
}

function targetsOf(exposed: readonly ExposedSecret[]): string[] {
  return TARGETS.filter((target) => exposed.some((each) => each.target === target));
}
