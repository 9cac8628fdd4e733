import type { KeyRotationStatus, KeyTarget } from '../../../api/v1alpha1/index.ts';
import type { EncryptionLayout, ServiceAccountView } from '../../../pkg/machineconfig/index.ts';
import type { MachineObservation, Observation, Reading, StaleWorkload } from '../observation.ts';
import type { PodToEvict } from '../workloads/model.ts';
import type { GoverningPolicy } from './pair.ts';
import type { Database } from './room.ts';
import type { NewKey, Route } from './route.ts';
import type { ServerFlags } from './server-flags.ts';

/** What a running API server reports about itself. */
export interface ServerKeys {
  /** For example `v1.37.2`. */
  readonly version: string;
  /** Seconds since the epoch. */
  readonly startedAt: number | undefined;
  /** SHA-256 of the encryption config that it loaded. */
  readonly configHash: string | undefined;
  /** Requests with a token that the client should have reloaded. */
  readonly staleTokens: number;
  /** By KMS provider, a hash of the key ID that its plugin reported last. */
  readonly kmsKeys?: Readonly<Record<string, string>>;
  /** Fingerprints of the service-account keys in its JWKS. Read only if that key is a target. */
  readonly tokenKeys: readonly string[];
}

/** The keys in a control plane's machine config. */
export interface ConfigKeys {
  readonly layout: EncryptionLayout;
  readonly layoutDigest: string;
  readonly serviceAccount: ServiceAccountView | undefined;
  /** A digest that changes when the encryption keys or the service-account keys change. */
  readonly digest: string;
  /** The token issuer and the address of its JWKS, unless they are at the cluster's endpoint. */
  readonly issuerUrls: readonly string[];
  readonly flags: ServerFlags;
}

/** A control plane's keys in its machine config, in the rendered file, and in the running API server. */
export interface NodeKeys extends ConfigKeys {
  /** The first of `issuerUrls` that none of the cluster's own API servers answers. */
  readonly externalIssuer: string | undefined;
  readonly file: Reading<{ readonly hash: string; readonly layoutDigest: string }>;
  readonly server: Reading<ServerKeys>;
  /** The size of its etcd member. */
  readonly database?: Reading<Database>;
}

/** A control plane during a key rotation. */
export interface KeyMachine extends MachineObservation {
  readonly keys: Reading<NodeKeys>;
}

/** The encryption part of `keyrotation.yaml`. */
export interface EncryptionPlan {
  readonly route: Route;
  /** The spec options that this plan was made for, as `routeRequest` encodes them. */
  readonly request: string;
  /** Digests of the encryption configs that the nodes had at the start. */
  readonly origins: readonly string[];
  /** Digests of the `Add` step's encryption configs in earlier plans, from before the requested key changed. */
  readonly superseded: readonly string[];
}

/** What `keyrotation.yaml` says. */
export interface KeyRecord {
  /** The control planes accepted the new service-account key before the rotation started. */
  readonly signerWasAccepted?: true | undefined;
  /** UID of the operation that wrote it. */
  readonly owner: string | undefined;
  readonly targets: readonly KeyTarget[];
  readonly encryption: EncryptionPlan | undefined;
  readonly serviceAccount: KeyRotationStatus['serviceAccount'];
  /** Whether the bundle holds every new key. */
  readonly bundleReplaced: boolean;
}

/** A workload whose pods may have a token of the old key. */
export interface TokenHolder extends StaleWorkload {
  /** The requested lifetimes of its projected tokens, in seconds. */
  readonly lifetimes: readonly number[];
  /**
   * How many of its pods have been unready since before the operation, and since when all of those have been unready.
   */
  readonly unready?: { readonly pods: number; readonly since: number };
  /** Whether one of its containers has been running since before the operation. */
  readonly keepsRunning?: boolean;
  /** Its pods that have stopped being ready during the operation. */
  readonly failed?: readonly PodToEvict[];
  /** Whether its pods have the label of Ichor's chart. */
  readonly isIchor?: boolean;
  /** Its pods' token files. Listed only when they are to be renewed. */
  readonly files?: readonly TokenFile[];
  /** The new key signed the token in each of those files. */
  readonly isRenewed?: boolean;
}

/** A projected token on a node. */
export interface TokenFile {
  readonly node: string;
  readonly podUid: string;
  readonly path: string;
  /** The pod has not started, so the file may not exist yet. */
  readonly isPending: boolean;
}

/** A node with pods that keep running through the change of the key. */
export interface TokenNode {
  readonly name: string;
  /** `no-kubelet`: a token is old, and the kubelet is unhealthy. `unknown`: the node cannot be read. */
  readonly state: 'renewed' | 'old' | 'no-kubelet' | 'unknown';
}

/** Where tokens of the old service-account key may be. */
export interface OldTokens {
  readonly holders: readonly TokenHolder[];
  /** Read only under the policy `Needed`. */
  readonly nodes?: readonly TokenNode[];
  /** The period in which the audit logs of all control planes have every request of a service account. */
  readonly log?: { readonly since: number; readonly until: number };
  /** Token Secrets, as `namespace/name`. */
  readonly secrets: readonly string[];
}

/** Where the record of a key rotation has been exported to, from a store inside the cluster that it describes. */
export interface KeyExport {
  /** A user has exported it. */
  readonly isExported: boolean;
  /** A policy has written it to the object that snapshots hold. */
  readonly isInSnapshots: boolean;
  /** The policy that exports this cluster. */
  readonly policy: string | undefined;
}

/** An observation of the control planes during a key rotation. Workers hold neither key. */
export interface KeyObservation extends Observation {
  readonly machines: readonly KeyMachine[];
  readonly record: Reading<KeyRecord | undefined>;
  /** The key that `keyFrom` names. Read until the end of Accepting. */
  readonly supplied: Reading<NewKey> | undefined;
  /** Fingerprint of the service-account key in the bundle. */
  readonly bundleSigner: string;
  /** The bundle holds its encryption key in the aescbc field, and the recorded new key goes there too. */
  readonly hasAescbc?: boolean;
  /** The key history of the cluster's previous rotation. */
  readonly earlier: KeyRotationStatus['history'];
  readonly tokens: Reading<OldTokens> | undefined;
  /** The policies that select the cluster. Read until the rotation starts. */
  readonly policies?: readonly GoverningPolicy[] | undefined;
  /** Read until Issuing, if Ichor generates the encryption key and stores it in the cluster itself. */
  readonly keyExport?: KeyExport | undefined;
  /** Control planes that are known not to run the requested KMS plugin. Read before a node gets it. */
  readonly withoutKmsPlugin?: readonly string[] | undefined;
}

/** Whether an observation is that of a key rotation. */
export function isKeyObservation(observation: Observation): observation is KeyObservation {
  return 'bundleSigner' in observation;
}
