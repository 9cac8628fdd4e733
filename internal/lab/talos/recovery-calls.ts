import { Data } from '../../../proto/generated/talos/common.ts';
import { MachineServiceService } from '../../../proto/generated/talos/machine.ts';
import { bootstrapEtcd, planeOf } from '../../simulator/index.ts';
import type { Boot } from './boot.ts';
import { CODE, GrpcError, type Route, UPLOAD_PATH, unary } from './grpc.ts';
import { answering, type Session } from './session.ts';

/** The etcd snapshot that was uploaded to a node with EtcdRecover during its current boot. */
const uploaded = new WeakMap<Boot, Buffer>();

/**
 * The definition of the EtcdRecover method. Ichor never calls it, so it is not in the generated service. Its reply has
 * the same fields as the reply to Bootstrap.
 */
const ETCD_RECOVER = {
  path: UPLOAD_PATH,
  requestDeserialize: (bytes: Buffer): Data => Data.decode(bytes),
  responseSerialize: MachineServiceService.bootstrap.responseSerialize,
};

/** The two calls of `talosctl bootstrap --recover-from`. */
export const RECOVERY_ROUTES: readonly Route<Session>[] = [
  unary(ETCD_RECOVER, ({ boot }: Session, { bytes }) => {
    answering(() => planeOf(boot.machine, 'etcd recover'));
    uploaded.set(boot, bytes);
    return { messages: [{ metadata: undefined }] };
  }),
  unary(MachineServiceService.bootstrap, ({ boot }: Session, { recoverEtcd }) => {
    const { lab, machine } = boot;
    if (machine.plane?.memberId !== undefined)
      throw new GrpcError(CODE.alreadyExists, 'etcd data directory is not empty');
    answering(() => bootstrapEtcd(lab.world, machine, recoverEtcd ? uploaded.get(boot) : undefined));
    lab.changed();
    return { messages: [{ metadata: undefined }] };
  }),
];
