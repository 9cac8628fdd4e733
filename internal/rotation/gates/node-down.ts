import { type Context, firstOf } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { apiServersReady } from './api-servers-ready.ts';
import { etcdIsWhole } from './etcd-is-whole.ts';
import { everyMachineKnown } from './every-machine-known.ts';

/** The first node that cannot be read, or whose etcd member or API server is down. It will stop the next stage. */
export function nodeDown(context: Context): (Blocker & { readonly node: string }) | undefined {
  const blocker = firstOf([everyMachineKnown, etcdIsWhole, apiServersReady], context);
  const node = blocker?.machines?.[0];
  return blocker && node !== undefined ? { ...blocker, node } : undefined;
}
