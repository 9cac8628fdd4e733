import { READ_AT_START } from '../ca/targets/repair.ts';
import { type Context, isKnown, type KnownMachine, waitedSince } from '../context.ts';
import type { Decision } from '../decision.ts';
import { act } from '../decision.ts';
import { needingReboot, servesEtcdAndApi, usesRevoked } from './drift.ts';
import { lastRestore } from './kubelets.ts';
import { type RepairRecord, repairOf, secretDriftsOf } from './model.ts';
import { appliedInBoot, LOAD_MS } from './restore.ts';

/**
 * The repair record, updated from the nodes. It is needed because a restored config no longer shows that its node must
 * reboot.
 */
export function updatedRecord(context: Context): RepairRecord {
  const { record, oldTokenIds } = repairOf(context);
  const known = context.observation.machines.filter(isKnown);
  const sent = Object.entries(record.legacy?.sent ?? {}).filter(([, each]) => each.mayNeedReboot);
  const suspects = known.filter((node) => usesRevoked(context, node, READ_AT_START));
  const restored = known.filter((node) => record.rebootIfDown.includes(bootOf(node)) && !suspects.includes(node));
  const down = restored.filter(
    (node) => !servesEtcdAndApi(node) && waitedSince(context, appliedInBoot(context, node)?.appliedAt) >= LOAD_MS,
  );
  const settled = [...down, ...restored.filter(servesEtcdAndApi)].map(bootOf);
  const tokenIds = secretDriftsOf(context).flatMap((each) => each.bootstrapTokenId ?? []);
  const restore = lastRestore(context);
  return {
    ...(restore && { restore }),
    abandoned: record.abandoned,
    rebootRequired: union(record.rebootRequired, [...needingReboot(context), ...down].map(bootOf)),
    rebootIfDown: union(record.rebootIfDown, [...suspects.map(bootOf), ...sent.map(([boot]) => boot)]).filter(
      (boot) => !settled.includes(boot),
    ),
    staleTokenIds: union(record.staleTokenIds, [...tokenIds, ...(oldTokenIds?.known ? oldTokenIds.value : [])]),
  };
}

/** Stores the updated record, if it differs. */
export function recordKept(context: Context): Decision | undefined {
  const [stored, record] = [repairOf(context).record, updatedRecord(context)];
  const lists = ['rebootRequired', 'rebootIfDown', 'staleTokenIds'] as const;
  const isSame =
    lists.every((list) => stored[list].join() === record[list].join()) &&
    JSON.stringify(stored.restore) === JSON.stringify(record.restore);
  if (stored.legacy === undefined && isSame) return undefined;
  const message = 'recording pending reboots and stale tokens';
  return act({ kind: 'write-repair-record', record }, 'Repairing', message);
}

function bootOf({ talos }: KnownMachine): string {
  return talos.value.bootId;
}

function union(a: readonly string[], b: readonly string[]): string[] {
  return [...new Set([...a, ...b])];
}
