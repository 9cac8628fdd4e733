import { type Context, firstOf } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { apiServersReady } from './api-servers-ready.ts';
import { blamingEtcd } from './etcd-down.ts';
import { etcdIsWhole } from './etcd-is-whole.ts';
import { everyMachineKnown } from './every-machine-known.ts';

/** The first node that cannot be read, or whose etcd member or API server is down. It will stop the next stage. */
export function nodeDown(context: Context): (Blocker & { readonly node: string }) | undefined {
  const found = firstOf([everyMachineKnown, etcdIsWhole, apiServersReady], context);
  const blocker = found && blamingEtcd(context.observation, found);
  const node = blocker?.machines?.[0] ?? (blocker === found ? undefined : blocker?.subject?.node);
  return blocker && node !== undefined ? { ...blocker, node } : undefined;
}
