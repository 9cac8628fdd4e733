import { KVService } from '../../proto/generated/etcd/kv.ts';
import { compactEtcd } from '../simulator/etcd-disk.ts';
import { etcdGet, etcdPut } from '../simulator/etcd-kv.ts';
import { historyOf } from '../simulator/kube/index.ts';
import type { LabWorld } from './served.ts';
import { type Route, unary } from './talos/grpc.ts';

/**
 * Handlers for the etcd KV calls that Ichor makes. They are simplified: Range reads only one key, and the comparisons
 * of a Txn always succeed.
 */
export const ETCD_KV_ROUTES: readonly Route<LabWorld>[] = [
  unary(KVService.range, ({ world }: LabWorld, { key }) => {
    const revision = BigInt(historyOf(world).latest());
    const value = etcdGet(world, key.toString())?.value;
    return { header: { revision }, kvs: value ? [{ key, value, modRevision: revision, lease: 0n }] : [], more: false };
  }),
  unary(KVService.txn, (lab: LabWorld, { success }) => {
    for (const { requestPut: put } of success)
      if (put) etcdPut(lab.world, { key: put.key.toString(), value: put.value });
    lab.changed();
    return { succeeded: true };
  }),
  unary(KVService.compact, ({ world }: LabWorld) => {
    compactEtcd(world);
    return {};
  }),
];
