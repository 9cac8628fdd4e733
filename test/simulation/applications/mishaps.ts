import type { Session } from './owner.ts';
import { isServing, isStateful, type Site } from './world/model.ts';
import { cutPower, hasIchorsCordon } from './world/nodes.ts';

export interface Mishap {
  /**
   * - `no-return`: from now on, the first application's new pods never become ready.
   * - `crash`: the same, and its running pods become unready too.
   * - `failed-repair`: the pods that the owner replaces after an alarm never become ready.
   * - `replica-fails`: an application with a pod on the node of `during` loses a replica elsewhere.
   * - `node-fails`: a node other than that one loses power.
   */
  readonly what: keyof typeof EFFECTS;
  /** It happens this long after the stage has begun, or after the step of `during` has begun in that stage. */
  readonly stage: string;
  readonly seconds: number;
  readonly during?: { readonly step: 'drain' | 'reboot'; readonly node: string };
  /** How often it happens if that step begins again, as a cron job's timeout would. The default is once. */
  readonly times?: number;
  /** How long a failed node stays off, unless a block makes the owner turn it on. */
  readonly offSeconds?: number;
}

/** How much of the audit log survives a rollover. */
const KEPT_MS = 20_000;

const EFFECTS = {
  kill: ({ terminal }: Session): void => terminal.kill(),
  pause: ({ terminal }: Session): void => terminal.runBeside('operation pause'),
  timeout: ({ terminal }: Session): void => terminal.expireTimeout(),
  'ctrl-c': (session: Session): void => interrupt(session, 'rerun'),
  abort: (session: Session): void => interrupt(session, 'abort'),
  rollover({ site }: Session): void {
    site.log.since = site.world.clock.now() - KEPT_MS;
  },
  'no-return'({ site }: Session): void {
    site.apps[0].breaks = () => true;
  },
  crash({ site }: Session): void {
    site.apps[0].breaks = () => true;
    for (const pod of site.apps[0].pods) pod.isBroken = true;
  },
  // The owner brings this one about, after an alarm.
  'failed-repair': (): void => undefined,
  'replica-fails': ({ site, scenario }: Session): void => breakReplica(site, scenario.mishap.during.node),
  'node-fails'({ site, scenario: { mishap } }: Session): void {
    const others = site.world.machines().filter(({ name, isRebooting }) => name !== mishap.during.node && !isRebooting);
    cutPower(site, site.world.random('mishap').pick(others), mishap.offSeconds);
  },
};

/** The owner presses Ctrl-C. */
export function interrupt(session: Session, intent: Session['intent']): void {
  session.intent = intent;
  session.terminal.interrupt();
}

/** Prefers an application that needs a majority, and that the drain has yet to touch. */
function breakReplica({ apps, tell }: Site, node: string): void {
  const elsewhere = apps.flatMap(({ pods }) => pods).filter((pod) => pod.node !== node && isServing(pod));
  const exposed = elsewhere.filter(({ app }) => app.pods.some((pod) => pod.node === node && isServing(pod)));
  const pod = exposed.find(({ app }) => isStateful(app.spec) && app.replicas >= 3) ?? exposed[0] ?? elsewhere[0];
  if (pod === undefined) return;
  tell(`${pod.name} on ${pod.node} fails`);
  pod.isBroken = true;
}

/** Returns a function to call with the stage after each of Ichor's decisions. It schedules the scenario's mishap. */
export function planMishap(session: Session): (stage: string) => void {
  const { site, scenario } = session;
  const { mishap } = scenario;
  if (mishap === undefined) return () => undefined;
  const { what, seconds, during } = mishap;
  let [left, wasDue] = [mishap.times ?? 1, false];
  let cancel: (() => void) | undefined;

  function isInStep(): boolean {
    const machine = site.world.find(during.node);
    return during.step === 'drain' ? hasIchorsCordon(machine) : machine.isRebooting;
  }

  return (stage) => {
    // What befalls an application after the rotation is not Ichor's concern.
    if (stage === 'Finalizing') cancel?.();
    const isDue = stage === mishap.stage && (during === undefined || isInStep());
    if (isDue && !wasDue && left > 0) {
      left -= 1;
      // The checks need a second to see that the step came first.
      cancel = site.world.clock.schedule(Math.max(seconds, during ? 1 : 0) * 1_000, () => {
        site.tell(`mishap: ${what}`);
        EFFECTS[what](session);
      });
    }
    wasDue = isDue;
  };
}
