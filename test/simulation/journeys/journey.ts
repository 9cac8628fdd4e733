import type { Target } from '../../../api/v1alpha1/index.ts';
import type { BadConfig } from '../../../internal/simulator/bad-config.ts';
import type { GeneratedShape } from '../../../internal/simulator/configuration.ts';

/** The variants of a simulated cluster. Each differs in one respect from what talosctl generates by default. */
export const PASTS = [
  'owners-ca',
  'aescbc',
  'aesgcm',
  'no-identity',
  'intermediate-ca',
  'shared-ca',
  'third-ca',
] as const;
export type Past = (typeof PASTS)[number];

export interface ClusterSpec {
  readonly controlPlanes: number;
  readonly workers: number;
  readonly version: string;
  readonly shape: GeneratedShape;
  readonly past?: Past | undefined;
}

/** When the user interrupts a command: at the hand-off, or `laterMs` after Ichor has applied `applies` configs. */
export type Stop = 'hand-off' | { readonly applies: number; readonly laterMs: number };

/** The targets and the source bundle of a rotation that the user requests. */
export interface Request {
  /** The secrets to rotate. All nine if absent. */
  readonly only?: readonly Target[] | undefined;
  /** Which of the user's own bundles to rotate to. */
  readonly to?: number | undefined;
}

export interface Rotation extends Request {
  /** Excludes the workers that are off. */
  readonly excludes?: boolean | undefined;
  /** Keeps as few retired encryption keys as Ichor allows. */
  readonly prunes?: boolean | undefined;
  readonly triesFirst?: boolean | undefined;
  readonly stop?: Stop | undefined;
}

export type NodeEvent = 'power-off' | 'cut-off' | 'lose-node' | 'replace-node' | 'revert-node' | 'edit-config';

export type Step =
  | ({ readonly do: 'rotate' } & Rotation)
  /** The secrets leak, and the user responds. `fillsList`: the cluster's list of leaked secrets is nearly full. */
  | ({ readonly do: 'leak'; readonly fillsList?: boolean | undefined } & Rotation)
  /** `repeat` runs the user's last rotate command again. */
  | { readonly do: 'repeat' | 'abort' | 'config-apply'; readonly stop?: Stop | undefined }
  /** `exclude` resumes without the workers that are off. `follow` does what Ichor prints, until it asks for nothing. */
  | { readonly do: 'backup' | 'export' | 'exclude' | 'follow' | 'power-on' | 'change-token' | 'schedule' }
  /**
   * Restores the store to its state `back` commands ago. `revert-tracked` restores only the files that git tracks. With
   * `write-back`, the owner's tool writes the bundle and the credentials of that time back.
   */
  | { readonly do: 'restore-store' | 'revert-tracked' | 'write-back'; readonly back: number }
  /** A colleague copies the directory, or imports the cluster. `switch-store` changes whose copy runs the commands. */
  | { readonly do: 'copy-store'; readonly imports?: boolean | undefined }
  /**
   * `use-export` exports the bundle, and replaces the store's bundle with that export. `restore-etcd` rebuilds the only
   * control plane from the last backup.
   */
  | { readonly do: 'switch-store' | 'use-export' | 'restore-etcd' }
  | { readonly do: 'lose-store'; readonly importsExport?: boolean | undefined }
  | ({ readonly do: 'bad-config'; readonly node: string } & BadConfig)
  | { readonly do: NodeEvent; readonly node: string };

/** A test scenario: a cluster and a series of commands and incidents, after which the user follows Ichor's advice. */
export interface Journey {
  readonly seed: number;
  /** The kind of store. The default is a cluster directory. */
  readonly store?: 'controller' | undefined;
  /** The cluster directory has its owner's `.gitignore`, and with `in-git` is in a repository. By default, neither. */
  readonly folder?: 'own-rules' | 'in-git' | undefined;
  readonly cluster: ClusterSpec;
  readonly steps: readonly Step[];
  /** The owner provides a new machine only as a last resort. */
  readonly isFrugal?: boolean | undefined;
  /** Steps may destroy the last copy of an encryption key that is in use. No advice can bring that data back. */
  readonly isReckless?: boolean | undefined;
}
