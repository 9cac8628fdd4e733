import type { Checker, Moment } from '../run.ts';
import { isAnyPlaneRemoved } from './others.ts';

/** A call in flight may land for 40 s; kube-apiserver and a boot take what they take: the grace time is three minutes. */
const RECOVERY_MS = 240_000;

/** These waits name the call or the rollout that is in the way. L5 limits how long they last. */
const NAMED_WAITS: readonly string[] = ['CallFailed', 'RestartingWorkloads'];

/** L3, L10: the next process goes on, or says what is in the way, within bounded time of its start. */
export function recovery(): Checker {
  /** Processes that have looked at the marker of a reboot that had not begun. */
  const unheard = new Set<string | undefined>();
  return {
    property: 'L3 L10 recovery',
    check(moment) {
      if (isUnheard(moment)) unheard.add(moment.faults.looks.at(-1)?.process);
      return undefined;
    },
    end(moment) {
      // A reboot that cannot end because others took etcd's quorum is reported when it is overdue; L5 checks that.
      if (moment.operation?.status.reason === 'RebootOverdue' && isAnyPlaneRemoved(moment)) return undefined;
      const { looks } = moment.faults;
      const processes = [...new Set(looks.map((look) => look.process))];
      for (const process of processes.filter((name) => name !== 'p0' && name !== 'again')) {
        const mine = looks.filter((look) => look.process === process);
        const from = mine[0]?.at ?? 0;
        const until =
          mine.find(({ kind, reason }) => kind !== 'wait' || NAMED_WAITS.includes(reason))?.at ?? mine.at(-1)?.at ?? 0;
        const took = until - from - excusedMs(moment, from, until);
        if (took > (unheard.has(process) ? RETRY_MS : RECOVERY_MS))
          return `${process} did and said nothing for ${took / 1_000} s`;
      }
      return undefined;
    },
  };
}

/** A reboot that was not heard, or whose process died between marker and call, is asked for again after five minutes, and not before. */
const RETRY_MS = 340_000;

function isUnheard({ world, operation }: Moment): boolean {
  const marker = operation?.status.caRotation;
  const machine = world.find(marker?.etcdRebooting ?? '');
  return machine?.isRebooting === false && machine.bootId === marker?.etcdRebootBootID;
}

/** A frozen process is frozen for ten minutes. */
const FROZEN_MS = 600_000;
/** From the end of a disturbance until the machine is well again. */
const AFTERMATH_MS = 60_000;
/** An abort waits five minutes for what is in its way, which is two more than a rotation does. */
const ABORT_MS = 120_000;

/** How much of that time it was frozen, paused by a person, or waited for what somebody else had disturbed. */
function excusedMs({ scenario, world, faults }: Moment, from: number, until: number): number {
  const frozen = faults.fired.filter(({ at, outcome }) => {
    const began = world.lines.find(({ what }) => what.startsWith(`call ${at} `))?.at ?? 0;
    return outcome === 'pause' && began >= from && began <= until;
  });
  const disturbed = (scenario.happenings ?? []).map((each) => {
    const ends =
      each.at + ('forMs' in each ? (each.forMs ?? 0) : 0) + (each.what === 'delete' ? ABORT_MS : AFTERMATH_MS);
    return Math.max(0, Math.min(ends, until) - Math.max(each.at, from));
  });
  return frozen.length * FROZEN_MS + disturbed.reduce((total, each) => total + each, 0);
}
