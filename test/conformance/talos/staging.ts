import { X509Certificate } from 'node:crypto';
import { type Change, type RenderStage, renderStage } from '../../../pkg/machineconfig/index.ts';
import type { Certificate, CertificateAndKey } from '../../../pkg/pki/index.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';
import { PKI_KINDS } from './kinds.ts';
import { type ChangeKind, changeOf } from './material.ts';
import { change as changeConfig, effectOf } from './subject.ts';
import type { Subject } from './target.ts';

export function signedBy(leaf: Certificate | undefined, ca: CertificateAndKey): boolean {
  if (leaf === undefined) return false;
  return new X509Certificate(leaf.pem).verify(new X509Certificate(ca.certificate.pem).publicKey);
}

/** Applies one rotation stage to a node's config, for one secret or for several at once. */
export async function bring(
  machine: TalosMachine,
  change: Change | readonly Change[],
  stage: RenderStage,
): Promise<void> {
  const { tag } = await machine.version();
  const changes = [change].flat();
  await changeConfig(machine, (config) => renderStage(config, changes, stage, { talosVersion: tag }));
}

export function caOf(change: Change): { old: CertificateAndKey; new: CertificateAndKey } {
  if (!('certificate' in change.old) || !('certificate' in change.new)) throw new Error(`${change.target} is no CA`);
  return { old: change.old, new: change.new };
}

export const prints = (certificates: readonly Certificate[] | undefined) =>
  certificates?.map(({ fingerprint }) => fingerprint);

/** Compares names in the order that `moved` uses: resources, then pods, then services. */
export function byKind(a: string, b: string): number {
  const rank = (name: string) => (name.startsWith('pod:') ? 1 : name.startsWith('service:') ? 2 : 0);
  return rank(a) - rank(b) || (a < b ? -1 : 1);
}

/** The secret changes for one cluster. Each is generated on first use. */
export interface StagedChanges {
  change(kind: ChangeKind): Promise<Change>;
  /** Applies a stage of all the given changes to the first control plane at once, and returns what changed. */
  effect(
    kinds: readonly ChangeKind[],
    stage: RenderStage,
    options: { readonly expected: readonly string[]; readonly quietMs: number },
  ): Promise<string[]>;
}

/** Builds changes from the cluster's original secrets to new ones. */
export function stagedChanges(subject: () => Subject): StagedChanges {
  const made = new Map<ChangeKind, Promise<Change>>();
  const change = (kind: ChangeKind): Promise<Change> => {
    const found = made.get(kind) ?? changeOf(kind, subject().target.bundle);
    made.set(kind, found);
    return found;
  };
  return {
    change,
    async effect(kinds, stage, options) {
      const changes = await Promise.all(kinds.map(change));
      const { first } = subject();
      return effectOf(first, PKI_KINDS, { act: () => bring(first, changes, stage), ...options });
    },
  };
}
