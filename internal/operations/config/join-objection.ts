import { joinSecretsOf } from '../../../pkg/bundle/index.ts';
import { parseTalosVersion } from '../../../pkg/machineconfig/index.ts';
import { JOIN_TARGETS, type JoinFingerprints, joinFingerprints } from '../../../pkg/pki/index.ts';
import { isKnown } from '../../rotation/context.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { ClusterStore } from '../../store/index.ts';
import { OperationError } from '../error.ts';
import type { SecretDrift } from '../status/secret-drift.ts';

/** Why the join secrets that have drifted must not be restored, if there is a reason. */
export async function joinObjection(
  store: Pick<ClusterStore, 'readArchive'>,
  machines: readonly MachineObservation[],
  drift: readonly SecretDrift[],
): Promise<OperationError | undefined> {
  const planes = machines.filter(({ role }) => role === 'controlplane');
  for (const target of JOIN_TARGETS) {
    const stale = drift.filter((each) => each.target === target);
    if (stale.length === 0) continue;
    const isStale = ({ name }: MachineObservation): boolean => stale.some(({ machine }) => machine === name);
    const current = planes.filter(isKnown).filter((plane) => !isStale(plane));
    const isRetired = (archive: readonly JoinFingerprints[]): boolean =>
      stale.every(({ found }) => archive.some((each) => each[target] === found));
    if (current.length === 0 && !isRetired((await store.readArchive()).map(joinSecretsOf).map(joinFingerprints))) {
      return refused(
        `no control plane has the bundle's ${target}, and the nodes' value is not in an archived bundle`,
        'The bundle may be the stale copy. Check that it is current.',
      );
    }
    const isInMesh = target === 'cluster-identity' && stale.some(({ hasKubeSpan }) => hasKubeSpan);
    if (isInMesh && current.length * 2 <= planes.length) {
      return refused(
        'restoring the cluster identity one node at a time would split the KubeSpan mesh and stop etcd',
        'Import the cluster into a new directory and rotate cluster-identity again.',
      );
    }
    const old = machines
      .filter(isKnown)
      .find((each) => isStale(each) && parseTalosVersion(each.talos.value.version).minor < 14);
    if (target === 'talos-token' && old !== undefined) {
      return refused(
        `${old.name} runs Talos ${old.talos.value.version}, which needs a reboot to change machine.token`,
        'Apply a config generated from the current bundle with talosctl apply-config --mode reboot.',
      );
    }
  }
  return undefined;
}

function refused(problem: string, advice: string): OperationError {
  return new OperationError('refused', problem, `${advice} Nothing was changed.`);
}
