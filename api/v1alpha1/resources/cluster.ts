import { z } from 'zod';
import { CA_TARGETS } from '../targets.ts';
import { Address, Conditions, conditionColumn, type Resource, type ResourceDefinition, Time } from './common.ts';

/** Set on a TalosCluster by `bundle-export`: the fingerprint of the bundle that was exported. */
export const BUNDLE_EXPORTED_ANNOTATION = 'ichor.maesh.dev/bundle-exported';

/** Keeps a TalosCluster until its running operation has ended. */
export const CLUSTER_FINALIZER = 'ichor.maesh.dev/operation-running';

export const TalosClusterSpec = z.object({
  endpoints: z
    .array(Address)
    .min(1)
    .max(64)
    .describe('Talos API addresses of the control planes, as `host` or `host:port`. Ichor discovers the other nodes.'),
  kubernetesEndpoint: z
    .string()
    .max(300)
    .regex(/^https:\/\/[-A-Za-z0-9.:[\]]+\/?$/)
    .optional()
    .describe("Kubernetes API URL to use instead of the cluster endpoint. It is verified with the cluster's CA."),
  bundleSecretRef: z
    .object({
      name: z
        .string()
        .max(253)
        .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
        .describe('Name of the Secret.'),
    })
    .describe('A Secret in the same namespace with the key `secrets.yaml`. Ichor updates it and never deletes it.'),
});
export type TalosClusterSpec = z.infer<typeof TalosClusterSpec>;

export const TalosClusterStatus = z.object({
  observedGeneration: z.int().describe('The generation that this status describes.'),
  observedAt: Time.describe('When the controller last read the bundle and the nodes.'),
  /** A digest of the resources that this status was computed from, so that other replicas do not repeat the work. */
  observedInputs: z.string().optional(),
  certificates: z
    .array(
      z.object({
        name: z.enum(CA_TARGETS).describe('Which CA this is.'),
        fingerprint: z.string().describe('SHA-256 of the certificate.'),
        notBefore: Time.describe('Start of validity.'),
        notAfter: Time.describe('Expiry.'),
      }),
    )
    .describe('The CAs in the bundle.'),
  nextExpiry: Time.optional().describe('The earliest expiry among the CAs.'),
  machines: z.int().optional().describe('Number of nodes.'),
  activeOperation: z.string().optional().describe('The TalosOperation that is running.'),
  bundleFingerprint: z.string().optional().describe('Identifies the CAs and keys in the bundle.'),
  backupFingerprint: z.string().optional().describe('The same for the bundle last exported, or first registered.'),
  conditions: Conditions.describe('`Ready`, `Drifted`, `CertificatesExpiring` and `BundleBackupStale`.'),
});
export type TalosClusterStatus = z.infer<typeof TalosClusterStatus>;

export type TalosCluster = Resource<TalosClusterSpec, TalosClusterStatus>;

export const TALOS_CLUSTER: ResourceDefinition = {
  kind: 'TalosCluster',
  plural: 'talosclusters',
  shortNames: ['tcl'],
  description: 'A Talos cluster whose CAs and keys Ichor rotates.',
  spec: TalosClusterSpec,
  status: TalosClusterStatus,
  maxNameLength: 63,
  immutable: ['bundleSecretRef'],
  columns: [
    conditionColumn('Ready', 'Ready'),
    conditionColumn('Reason', 'Ready', 'reason'),
    { name: 'Machines', type: 'integer', jsonPath: '.status.machines' },
    { name: 'Expires', type: 'string', jsonPath: '.status.nextExpiry' },
    conditionColumn('Backup-Stale', 'BundleBackupStale'),
    { name: 'Operation', type: 'string', jsonPath: '.status.activeOperation' },
  ],
};
