import { MemberSpec } from '../../../proto/generated/talos/resources/cluster.ts';
import { PKIStatusSpec } from '../../../proto/generated/talos/resources/etcd.ts';
import { BootIDSpec } from '../../../proto/generated/talos/resources/runtime.ts';
import { readAddress } from '../fields.ts';
import type { ResourceKind } from '../resource.ts';
import type { WrittenStatus } from './kubernetes.ts';

/** The resource with the node's boot ID, which changes with every boot. Absent before Talos 1.14 and in a container. */
export const BOOT_ID: ResourceKind<{ readonly bootId: string }> = {
  type: 'BootIDs.runtime.talos.dev',
  namespace: 'runtime',
  id: 'boot-id',
  decode: (bytes) => ({ bootId: BootIDSpec.decode(bytes).bootId }),
};

export type MachineRole = 'controlplane' | 'worker' | 'unknown';

export const ROLES: Readonly<Record<number, MachineRole>> = { 1: 'controlplane', 2: 'controlplane', 3: 'worker' };

/** A cluster member according to Talos discovery. IDs are node names. */
export interface Member {
  readonly nodeId: string;
  readonly hostname: string;
  readonly role: MachineRole;
  /** All addresses of the node, possibly including a virtual IP. Callers must probe them to find one that works. */
  readonly addresses: readonly string[];
  readonly operatingSystem: string;
  readonly apiServerPort: number | undefined;
}

export const MEMBER: ResourceKind<Member> = {
  type: 'Members.cluster.talos.dev',
  namespace: 'cluster',
  decode(bytes) {
    const spec = MemberSpec.decode(bytes);
    return {
      nodeId: spec.nodeId,
      hostname: spec.hostname,
      role: ROLES[spec.machineType] ?? 'unknown',
      addresses: spec.addresses.map((address) => readAddress(address.ip)),
      operatingSystem: spec.operatingSystem,
      apiServerPort: spec.controlPlane === undefined ? undefined : Number(spec.controlPlane.apiServerPort),
    };
  },
};

/** The resource that reports whether etcd's PKI files are on disk, and from which version of `EtcdSecrets`. */
export const PKI_STATUS: ResourceKind<WrittenStatus> = {
  type: 'PKIStatuses.etcd.talos.dev',
  namespace: 'etcd',
  id: 'etcd',
  decode(bytes) {
    const { ready, version, caFingerprint } = PKIStatusSpec.decode(bytes);
    return { ready, version, ...(caFingerprint && { etcdCas: caFingerprint }) };
  },
};
