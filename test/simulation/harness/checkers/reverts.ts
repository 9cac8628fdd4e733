import { isSameKey, type StorageKey, storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { type SimMachine, storedObjects, type World } from '../../../../internal/simulator/index.ts';
import type { Happening } from '../happenings.ts';
import { revertedTo } from '../key-happenings.ts';
import type { Moment } from '../run.ts';

/** The harm that follows from someone else putting an older config on a node. Everything else is Ichor's doing. */
export interface Reverts {
  /** Whether the node has, runs or will boot a config that someone put back. */
  isReverted(machine: SimMachine): boolean;
  /** Whether that was so at any time. */
  readonly wasReverted: (machine: SimMachine) => boolean;
  /** Whether the revert came after Ichor's last check of the nodes. */
  isUnseen(machine: SimMachine): boolean;
  /** Whether a revert is why this node's API server lacks this key. */
  mayLack(machine: SimMachine, key: StorageKey): boolean;
  /** Whether a revert is why this node's API server lacks any key. */
  isHarmed(machine: SimMachine): boolean;
}

interface Revert {
  readonly machine: SimMachine;
  readonly config: string;
  /** The config on disk, which stands for the revert until the node has taken it. */
  readonly stored: string;
  /** How many reconciles had begun before it, and so may not have seen it. */
  readonly reconciles: number;
  /** Set once Ichor has applied a config although it could have seen the revert. */
  isKnown: boolean;
  isOver: boolean;
}

interface Excuse {
  readonly machine: SimMachine;
  readonly key: StorageKey;
  /** The node has the key now, and will lose it when it catches up. */
  readonly isRetired?: boolean;
}

const watches = new WeakMap<World, (moment: Moment) => Reverts>();

/** Shared by the checkers of one run. */
export function revertsOf(moment: Moment): Reverts {
  const watch = watches.get(moment.world) ?? createWatch();
  watches.set(moment.world, watch);
  return watch(moment);
}

const SETS_BACK = /(?<=^happens: (?=.*"what":"(?:revert|restore)").*"machine":")[^"]+|(?<=^operator: lend-token )\S+/;

function createWatch(): (moment: Moment) => Reverts {
  const reverts: Revert[] = [];
  let excuses: Excuse[] = [];
  /** The machine that each replacement has yet to replace. */
  const replaced = new Map<Happening, SimMachine | undefined>();
  let seen = 0;
  /** How many reconciles had begun when the nodes were last checked. */
  let checked = Number.POSITIVE_INFINITY;
  const view: Reverts = {
    isUnseen: (machine) => reverts.some((each) => each.machine === machine && each.reconciles >= checked),
    isReverted: (machine) => reverts.some((each) => each.machine === machine && !each.isOver),
    wasReverted: (machine) => reverts.some((each) => each.machine === machine),
    mayLack: (machine, key) => excuses.some((each) => each.machine === machine && isSameKey(each.key, key)),
    isHarmed: (machine) => excuses.some((each) => each.machine === machine),
  };

  function begin(machine: SimMachine, reconciles: number, config: string = machine.persistent): void {
    reverts.push({ machine, config, stored: machine.persistent, reconciles, isKnown: false, isOver: false });
  }

  /** A control plane that is replaced with the first config is reverted as soon as the new machine exists. */
  function noteReplacements({ world, faults, scenario }: Moment): void {
    for (const each of scenario.happenings ?? []) {
      if (each.what !== 'replace' || each.with !== 'born') continue;
      const machine = world.find(each.machine);
      if (each.at > world.clock.monotonic()) replaced.set(each, machine);
      else if (machine?.role === 'controlplane' && replaced.has(each) && replaced.get(each) !== machine) {
        replaced.delete(each);
        begin(machine, faults.log.reconciles);
      }
    }
  }

  function note({ world, faults }: Moment, line: string): void {
    const { reconciles } = faults.log;
    const machine = world.find((/^(happens|operator)/.test(line) && SETS_BACK.exec(line)?.[0]) || '');
    if (machine !== undefined)
      begin(machine, reconciles, line.includes('"revert"') ? revertedTo.get(machine) : undefined);
    if (/^call \d+ ApplyConfiguration/.test(line))
      for (const each of reverts) each.isKnown ||= reconciles > each.reconciles;
  }

  return (moment) => {
    const { world } = moment;
    noteReplacements(moment);
    for (; seen < world.lines.length; seen += 1) note(moment, world.lines[seen]?.what ?? '');
    const { operation, faults } = moment;
    const isVerified = moment.scenario.targets.length === 0 && operation?.status.keyRotation?.verifiedAt !== undefined;
    if (isVerified || (operation?.status.stage ?? 'Done') === 'Done')
      checked = Math.min(checked, faults.log.reconciles);
    excuses = excuses.filter(
      ({ machine, key, isRetired }) => isRetired || !configsOf(machine).every((config) => holds(config, key)),
    );
    for (const revert of reverts) {
      revert.isOver ||= !configsOf(revert.machine).some((each) => each === revert.config || each === revert.stored);
      if (revert.isKnown || revert.isOver) continue;
      excuses.push(...harmOf(moment, revert).filter(({ machine, key }) => !view.mayLack(machine, key)));
    }
    return view;
  };
}

/** The node cannot read what the others write, and they cannot read what it writes. */
function harmOf({ world, operation }: Moment, { machine, config }: Revert): Excuse[] {
  const planes = world.planes();
  const writers = planes.flatMap(configsOf).flatMap((each) => storageKeysOf(each).slice(0, 1));
  const inUse = [...writers, ...storedObjects(world).map(({ key }) => key)];
  const [own] = storageKeysOf(config);
  const unreadable = inUse.filter((key) => !holds(config, key)).map((key) => ({ machine, key }));
  if (own === undefined) return unreadable;
  const lacking = planes.filter((plane) => configsOf(plane).some((each) => !holds(each, own)));
  // Once all the others have removed its key, only a repair recovers what it writes: the key's name is in use again.
  const hasRemoved = planes.length > 1 || operation?.status.stage === 'Finalizing';
  const isRetired = hasRemoved && planes.every((plane) => plane === machine || !holds(plane.config, own));
  const retired = isRetired ? [{ machine, key: own, isRetired }] : [];
  return [...retired, ...unreadable, ...lacking.map((plane) => ({ machine: plane, key: own }))];
}

function configsOf({ config, persistent, plane }: SimMachine): string[] {
  return [config, persistent, plane?.apiServer.config ?? config];
}

function holds(config: string, key: StorageKey): boolean {
  return storageKeysOf(config).some((each) => isSameKey(each, key));
}
