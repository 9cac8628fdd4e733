import { join } from 'node:path';
import {
  type NextStep,
  stepText,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { Lease } from '../../../pkg/kube/index.ts';
import { TalosconfigError } from '../../../pkg/talos/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { fix, PRINTED_TALOSCONFIG } from '../../rotation/remedies/remedy.ts';
import { IDENTITY_FILE } from '../../store/command-line.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { Facts } from '../admission/facts.ts';
import { claimantOf, claimRefusal, ownerOf } from '../claim.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { findRestorable, restoreStep } from '../restore/confirm.ts';
import { readOutdated } from '../status/outdated.ts';

const CURRENT_TALOSCONFIG = 'CURRENT_TALOSCONFIG';

/**
 * The message for a bundle that differs from the cluster in `targets`. `unordered` are those for which Ichor cannot
 * tell which side is newer. One secret that is known to be older makes the whole bundle out of date.
 */
export function outdatedText(targets: readonly Target[], unordered: readonly Target[] = []): string {
  return isUnordered(targets, unordered)
    ? `the control planes and the bundle hold different secrets (${targets.join(', ')}), and Ichor cannot tell which are newer`
    : `the bundle is out of date: the cluster has newer secrets (${targets.join(', ')})`;
}

function isUnordered(targets: readonly Target[], unordered: readonly Target[]): boolean {
  return targets.every((target) => unordered.includes(target));
}

/** The next step for an outdated store: a restore if it still has the current keys, or else another bundle. */
export async function outdatedStep(
  cluster: ClusterContext,
  targets: readonly Target[],
  unordered: readonly Target[] = [],
): Promise<NextStep> {
  const { source, advice, needsIdentity } = await findRestorable(cluster);
  if (source !== undefined) return restoreStep(source);
  const step = otherBundleStep(targets, unordered, cluster.store.directory);
  if (needsIdentity && step.choices === undefined) {
    const description = `${advice} Without that identity, use the current bundle or import the cluster into a new directory.`;
    return { action: 'run', description, args: ['cluster', 'credentials', '--identity', IDENTITY_FILE] };
  }
  return advice === undefined ? step : { ...step, description: `${advice} Otherwise: ${step.description}` };
}

/** The store's files are kept, because its backups and retired keys exist nowhere else. */
function otherBundleStep(targets: readonly Target[], unordered: readonly Target[], directory?: string): NextStep {
  const isLockedOut = directory === undefined || targets.includes('talos');
  const talosconfig = isLockedOut ? CURRENT_TALOSCONFIG : join(directory, 'talosconfig');
  const description =
    directory === undefined
      ? 'Take the current bundle from where the cluster was rotated, or import it from the nodes. Back up the bundle Secret, which may hold the only copy of a key, and then put the current secrets.yaml into it.'
      : 'Use the current bundle, from git or from the directory that rotated the cluster. If it is lost, import the cluster into a new directory, and keep this one for its backups.';
  const args = ['cluster', 'import', '--dir', directory ? `${directory}-new` : 'NEW_DIRECTORY'];
  const follow = { action: 'run' as const, description, args: [...args, '--talosconfig', talosconfig] };
  if (!isUnordered(targets, unordered)) return follow;
  const printed = targets.includes('talos') ? ` ${PRINTED_TALOSCONFIG}` : '';
  const restore = fix(
    'Save the config of each control plane. Then apply one generated from this bundle with talosctl -n ADDRESS apply-config --file FILE, which may need the old talosconfig. If that changes the etcd CA, also run talosctl -n ADDRESS reboot.',
  );
  return {
    ...fix('Find out which of these happened. The wrong choice brings old secrets back.'),
    choices: [
      { label: 'The cluster was rotated from elsewhere', ...follow, description: `${description}${printed}` },
      { label: 'The control planes got an old config', ...restore },
    ],
  };
}

/** The cause of a refusal whose next step needs a talosconfig that the store does not have. */
export function talosconfigCause(step: NextStep): TalosconfigError | undefined {
  const isNeeded = [step, ...(step.choices ?? [])].some(({ args }) => args?.includes(CURRENT_TALOSCONFIG));
  return isNeeded ? new TalosconfigError('of the store', 'is out of date', 'outdated') : undefined;
}

/** Why a command must not write, if the store is not known to be current. */
export async function outdatedForWrite(
  facts: Facts,
  machines: readonly MachineObservation[],
  write: 'backup' | 'repair' | TalosOperation,
): Promise<{ readonly message: string; readonly advice: string; readonly step: NextStep } | undefined> {
  const { store, view } = facts;
  const rotation = typeof write === 'string' ? undefined : write;
  const isAfterLeak = rotation !== undefined && isLeakResponse(rotation);
  const { targets, unordered, isKeyAdded, claim } = await readOutdated(store, view.session, machines, { isAfterLeak });
  // An etcd backup or encryption key rotation may run if the nodes have an added key, because both save it to the
  // store.
  const takesKeys = rotation ? targetsOfOperation(rotation).includes('etcd-encryption') : write === 'backup';
  if (targets.length === 0 || (isKeyAdded && takesKeys)) return undefined;
  if (rotation !== undefined && (await isStoppedByClaim(store, isAfterLeak, claim))) return undefined;
  const step = await outdatedStep(facts, targets, unordered);
  return { message: outdatedText(targets, unordered), advice: stepText(step, facts.commandText), step };
}

/**
 * Whether another holder's rotation Lease would block a new rotation, even after the Lease expires. If so, the caller
 * leaves the refusal to the Lease check, which names the holder.
 */
async function isStoppedByClaim(store: ClusterStore, isAfterLeak: boolean, claim: Lease | undefined): Promise<boolean> {
  const claimant = await claimantOf(store, await ownerOf(store), undefined);
  return claimRefusal(claim, { ...claimant, isAfterLeak }, Number.POSITIVE_INFINITY) !== undefined;
}
