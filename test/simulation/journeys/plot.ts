import type { Random } from '../../../internal/simulator/index.ts';
import type { Step } from './journey.ts';

type Kind = Step['do'];

/** The outline of a journey's step, before its targets, node and other options are chosen. */
export interface Event {
  readonly kind: Kind;
  /** True if the user interrupts this command before it finishes. */
  readonly isStopped: boolean;
}

/** The relative probability of each kind of step. */
type Weights = Partial<Record<Kind, number>>;

const BEFORE: Record<'rotate' | 'leak', Weights> = {
  rotate: { backup: 4, 'power-off': 1, export: 1, schedule: 1, 'edit-config': 1 },
  leak: { 'power-off': 6, backup: 2, schedule: 1 },
};

const ANY_TIME: Weights = {
  'lose-store': 1,
  'restore-store': 1,
  'revert-node': 1,
  'replace-node': 1,
  'lose-node': 1,
  'change-token': 1,
  backup: 1,
  export: 1,
  leak: 1,
  'switch-store': 4,
  'revert-tracked': 3,
  'use-export': 2,
  'restore-etcd': 3,
};

/**
 * The weights of the incidents that follow an interrupted or finished rotation. Ordinary rotations mostly get store
 * incidents. Leak responses get more node incidents, because they depend on which nodes are trusted.
 */
const INCIDENTS: Record<'rotate' | 'leak', Record<'stopped' | 'finished', Weights>> = {
  rotate: {
    stopped: { ...ANY_TIME, 'lose-store': 16, 'lose-node': 5, leak: 4, abort: 3, 'power-off': 1 },
    finished: { ...ANY_TIME, 'restore-store': 12, 'revert-node': 3, 'edit-config': 1, rotate: 1 },
  },
  leak: {
    stopped: { ...ANY_TIME, abort: 12, 'power-off': 10, leak: 4, follow: 1 },
    finished: { ...ANY_TIME, 'revert-node': 12, 'lose-store': 12, 'restore-store': 2 },
  },
};

/**
 * For each kind of step, the relative probabilities of the next step. Steps that the first affects most are favored.
 */
const REACTIONS: Partial<Record<Kind, Weights>> = {
  abort: { repeat: 10, rotate: 1, 'lose-store': 1 },
  'lose-store': { repeat: 8, 'config-apply': 1 },
  'restore-store': { backup: 4, 'config-apply': 1, repeat: 1, export: 1 },
  'revert-tracked': { 'config-apply': 2, repeat: 1, backup: 1, abort: 1 },
  'switch-store': { 'config-apply': 2, repeat: 2, abort: 1, backup: 1 },
  'use-export': { repeat: 3, backup: 1, export: 1 },
  'restore-etcd': { 'config-apply': 2, follow: 1, 'lose-store': 1 },
  'revert-node': { 'lose-store': 5, 'config-apply': 1, repeat: 1 },
  'change-token': { 'config-apply': 1, backup: 1, repeat: 1 },
  'edit-config': { 'config-apply': 1, rotate: 1 },
  'power-off': { exclude: 1 },
  exclude: { 'power-on': 1, follow: 1 },
  backup: { 'config-apply': 3, rotate: 1 },
  export: { 'lose-store': 1 },
};

/** For a kind of step, the kind that must come at some point before it. The rotation may finish between the two. */
const NEEDS: Partial<Record<Kind, Kind>> = { 'switch-store': 'copy-store', 'restore-etcd': 'backup' };

/**
 * Picks the kinds of a journey's steps: a rotation, a few incidents, and a short chain of reactions to each. With
 * independent picks, a bug that needs three particular steps would be too rare. Any step is valid at any time.
 */
export function plotOf(random: Random, first: 'rotate' | 'leak'): Event[] {
  const events: Event[] = [];
  const add = (kind: Kind, stopChance: number): void =>
    void events.push({ kind, isStopped: random.chance(stopChance) });
  const draw = (weights: Weights): Kind =>
    random.pick(Object.entries(weights).flatMap(([kind, weight]) => Array<Kind>(weight).fill(kind as Kind)));

  if (random.chance(0.35)) add(draw(BEFORE[first]), 0);
  // Interrupt less often after a power-off, because the rotation then stalls on that node anyway.
  add(first, events[0]?.kind === 'power-off' ? 0.25 : 0.6);
  for (let incidents = random.pick([1, 1, 1, 1, 1, 1, 2, 2, 3]); incidents > 0; incidents -= 1) {
    const incident = draw(INCIDENTS[first][isUnderWay(events) ? 'stopped' : 'finished']);
    const needed = NEEDS[incident];
    if (needed !== undefined) {
      events.splice(random.between(0, events.length), 0, { kind: needed, isStopped: false });
      if (isUnderWay(events) && random.chance(0.5)) add('follow', 0);
    }
    add(incident, 0.2);
    for (const chance of [0.9, 0.4]) {
      const reactions = REACTIONS[(events.at(-1) as Event).kind];
      if (reactions === undefined || !random.chance(chance)) break;
      add(draw(reactions), 0.2);
    }
  }
  return events;
}

function isUnderWay(events: readonly Event[]): boolean {
  const last = events.findLast(({ kind }) => /^(rotate|leak|repeat|abort|follow|lose-store)$/.test(kind));
  return last?.isStopped === true && last.kind !== 'follow' && last.kind !== 'lose-store';
}
