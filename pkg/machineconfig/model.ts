import type { CertificateAndKey, EncryptionKey, ServiceAccountKey } from '../pki/index.ts';
import type { Access } from './access.ts';
import type { TalosVersion } from './version.ts';
import type { Edit } from './yaml/edits.ts';

/** A certificate authority that a cluster has. */
export type CaTargetName = 'talos' | 'kubernetes' | 'etcd' | 'kubernetes-aggregator';

/** Anything that Ichor replaces in a machine configuration. */
export type Target = CaTargetName | 'etcd-encryption' | 'service-account';

/** The stages that a config can be rendered for. `Finalizing` renders as `Dropping`, `Rewriting` as `Issuing`. */
export type RenderStage = 'Accepting' | 'Issuing' | 'Dropping';

/** The rotation stage that a configuration has reached for one secret. `Foreign` means that it matches no stage. */
export type StageName = 'Before' | RenderStage | 'NotConcerned' | 'Foreign';

/** The stage of a configuration, with the reason if it matches none. */
export interface Standing {
  readonly stage: StageName;
  /** Why the config matches no stage: what was found and what was expected, with fingerprints but no key bytes. */
  readonly reason?: string;
}

/** One CA to replace. */
export interface CaChange {
  readonly target: CaTargetName;
  readonly old: CertificateAndKey;
  readonly new: CertificateAndKey;
}

/** One encryption key to replace. Key names are part of every stored value, so they must never change. */
export interface EncryptionChange {
  readonly target: 'etcd-encryption';
  readonly old: EncryptionKey;
  readonly new: EncryptionKey;
}

/** The service-account key to replace. */
export interface ServiceAccountChange {
  readonly target: 'service-account';
  readonly old: ServiceAccountKey;
  readonly new: ServiceAccountKey;
}

/** One secret to replace, with its old and new value. */
export type Change = CaChange | EncryptionChange | ServiceAccountChange;

/** One difference between what a stage expects and what a configuration holds. */
export interface DriftItem {
  readonly target: Target;
  /** The path of the field that differs, such as `machine.ca` or `KubeAPIServerCAConfig.acceptedCAs`. */
  readonly field: string;
  /** Describes the expected value. Like `found`, it uses fingerprints and names, never key bytes. */
  readonly expected: string;
  readonly found: string;
}

/** The logic specific to one target. Each target has its own file under `targets/`. */
export interface TargetRenderer<C extends Change> {
  /** The stage that the configuration has reached for the change. */
  stand(access: Access, change: C): Standing;
  /** The edits that take a configuration from any recognized stage to the requested one. Empty if it is there. */
  render(access: Access, change: C, request: RenderRequest): Edit[];
  /** What differs from the stage, field by field. */
  drift(access: Access, change: C, stage: RenderStage): Omit<DriftItem, 'target'>[];
}

/** The stage and Talos version to render for. */
export interface RenderRequest {
  readonly stage: RenderStage;
  readonly version: TalosVersion;
}
