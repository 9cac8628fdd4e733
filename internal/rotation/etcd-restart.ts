import type { Context, KnownMachine } from './context.ts';
import { configStageOf } from './observation.ts';

// From Talos 1.15, a change of a node's etcd CAs may restart its etcd and kube-apiserver, whatever the other members do.

/** Whether this stage's config changes the set of etcd CAs on a node whose Talos may restart etcd for that. */
export function mayRestartEtcd({ targets, stage }: Context, { talos }: KnownMachine): boolean {
  if (talos.value.etcdRestart === undefined || !targets.some(({ readAtStart }) => readAtStart)) return false;
  return trustedAt(talos.value.standing.etcd.stage) !== trustedAt(configStageOf(stage));
}

/** Whether Talos restarts kube-apiserver on any node when the operation changes the set of etcd CAs. */
export function etcdCasRestartApiServers({ targets, observation }: Context): boolean {
  return (
    targets.some(({ readAtStart }) => readAtStart) &&
    observation.machines.some(({ talos }) => talos.known && talos.value.etcdRestart?.restartsApiServer)
  );
}

/** Identifies the set of etcd CAs that a stage trusts. Issuing changes only which of the two CAs signs. */
function trustedAt(stage: string): string {
  return stage === 'Issuing' ? 'Accepting' : stage;
}
