import { hasIchorsCordon, isReleasable } from '../world/nodes.ts';
import { type Check, type Fail, isLeakResponse, type Scene } from './check.ts';

/** How long a node may have been healthy before Ichor can be expected to know. */
const BLIND_SECONDS = 10;

/** How long a release may take, after a pause or a reboot. */
const RELEASE_SECONDS = 60;

/**
 * W7: Ichor's cordon is gone when it blocks or exits, and a minute after a pause or after the node is back from its
 * reboot. No time counts while the node or the API is down, and a blocked leak response may keep its cordon. The
 * owner's cordon stays.
 */
export function cordonsEnd(scene: Scene, fail: Fail): Check {
  const { world } = scene;
  /** Ichor's cordons: the boot in which each began, and for how many seconds on end it could have been removed. */
  const cordons = new Map<string, { readonly boot: number; seconds: number }>();
  let pausedAt = Infinity;
  let isBlocked = false;

  function follow(name: string): void {
    const machine = world.find(name);
    const cordon = cordons.get(name) ?? { boot: machine.boot, seconds: BLIND_SECONDS };
    cordons.set(name, cordon);
    cordon.seconds = isReleasable(world, machine) ? cordon.seconds + 1 : 0;
    if (cordon.boot !== machine.boot && cordon.seconds === RELEASE_SECONDS)
      fail('W7 a rebooted node is released', `${name} has been healthy for ${cordon.seconds} s, and is cordoned`);
    if (Math.min(cordon.seconds, Math.floor((world.clock.now() - pausedAt) / 1_000)) === RELEASE_SECONDS)
      fail('W7 a pause leaves no cordon', `${name} is cordoned ${RELEASE_SECONDS} s after the pause`);
  }

  function expectNone(rule: string, occasion: string): void {
    if (isBlocked && isLeakResponse(scene)) return;
    for (const machine of world.machines().filter(hasIchorsCordon)) {
      const { seconds = BLIND_SECONDS } = cordons.get(machine.name) ?? {};
      if (seconds >= BLIND_SECONDS && isReleasable(world, machine))
        fail(rule, `${machine.name} is cordoned ${occasion}`);
    }
  }

  return {
    tick() {
      for (const machine of world.machines()) {
        const { name, node } = machine;
        if (hasIchorsCordon(machine)) follow(name);
        else cordons.delete(name);
        if (node?.isCordonForeign && !node.unschedulable) fail("W7 the owner's cordon stays", `${name} is uncordoned`);
      }
    },
    command(line) {
      if (line.startsWith('operation pause')) pausedAt = world.clock.now();
      if (/^operation (resume|abort)/.test(line)) pausedAt = Infinity;
    },
    reported(kind, message) {
      isBlocked = kind === 'blocked';
      if (isBlocked) expectNone('W7 a block leaves no cordon', `during: ${message}`);
    },
    exited: (code) => expectNone('W7 an exit leaves no cordon', `after exit code ${code}`),
  };
}
