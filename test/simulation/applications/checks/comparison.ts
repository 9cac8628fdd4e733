import { type App, clientsOf, isStateful, type Pod, type Site } from '../world/model.ts';
import { type Block, type Check, type Fail, names, type Scene } from './check.ts';

/** By how much Ichor's longest outage may exceed the script's. */
const SLACK_SECONDS = 60;

/** From this excess on, an outage is a matter of safety. */
const HARMFUL_SECONDS = 300;

/** The etcd CA needs a round of reboots in Accepting, and one in Dropping. */
const ROUNDS = 2;

const isOfUse = ({ isReady, isBroken }: Pod): boolean => isReady && !isBroken;

/** Whether a workload has no ready pod, or is stateful and has no majority. */
function isDown({ spec, pods, replicas }: App): boolean {
  const hasQuorum = isStateful(spec) && replicas >= 3;
  return pods.filter(isOfUse).length < (hasQuorum ? Math.floor(replicas / 2) + 1 : 1);
}

export interface Outages {
  /** The longest outage of each workload, in seconds. */
  readonly longest: ReadonlyMap<string, number>;
  /** For how long each workload that is down has been. */
  readonly open: ReadonlyMap<string, number>;
  /** Counts one second. Unless `mayBegin`, it counts only the outages that have begun. */
  tick(mayBegin?: boolean): void;
}

/** Times the outages of the workloads that are up now. */
export function timeOutages({ apps }: Pick<Site, 'apps'>): Outages {
  const [longest, open] = [new Map<string, number>(), new Map<string, number>()];
  const timed = apps.filter((app) => !isDown(app));
  function tick(mayBegin = true): void {
    for (const app of timed) {
      const { name } = app.spec;
      if (!isDown(app)) open.delete(name);
      else if (mayBegin || open.has(name)) {
        open.set(name, (open.get(name) ?? 0) + 1);
        longest.set(name, Math.max(longest.get(name) ?? 0, open.get(name)));
      }
    }
  }
  return { longest, open, tick };
}

export interface Comparison extends Check {
  /** How many rounds of reboots the script has to do. */
  rounds(): number;
  /** Compares Ichor's run with that of a script which has ended with no workload down. */
  judge(script: Outages): void;
}

/**
 * W8: if the script ends with no workload down, Ichor ends without help from the owner, and no workload's longest outage
 * exceeds the script's by more than a minute. Waiting and running the same command again is no help. A block that the
 * plan announced is exempt. The comparison covers Ichor's run until the owner helps, or until the rotation of another
 * secret restarts a pod or cuts one off, which the script does not have to do.
 */
export function noWorseThanScript(scene: Scene, fail: Fail): Comparison {
  const { world, apps } = scene;
  const outages = timeOutages(scene);
  const firstBoots = world.planes().map(({ boot }) => boot);
  let state: 'rotating' | 'ended' | 'apart' = 'rotating';
  let needless: string | undefined;

  function isAnnounced({ message }: Block): boolean {
    const blocks = scene.plan.split('\n').filter((line) => /will block|waits for an operator/.test(line));
    return apps.some((app) => names(message, app) && blocks.some((line) => names(line, app)));
  }

  return {
    tick() {
      if (state === 'rotating' && apps.flatMap(clientsOf).some(({ lostAt }) => lostAt !== undefined)) state = 'apart';
      if (state !== 'apart') outages.tick(state === 'rotating');
    },
    stopping({ node }, cause) {
      if (cause !== 'reboot' && !world.find(node)?.node.unschedulable && !scene.typed.includes('etcd')) state = 'apart';
    },
    helped(block) {
      const isOfReboots = !['RestartingWorkloads', 'AwaitingWorkloadRestarts', 'OldTokensInUse'].includes(block.reason);
      if (state === 'rotating' && isOfReboots && !isAnnounced(block)) needless = block.message;
      state = 'apart';
    },
    exited(code) {
      if (code === 0 && state === 'rotating') state = 'ended';
    },
    rounds() {
      const reboots = world.planes().map(({ boot }, index) => boot - firstBoots[index]);
      return state === 'ended' ? Math.max(...reboots) : ROUNDS;
    },
    judge(script) {
      if (needless !== undefined) fail('W8 Ichor ends without help if the script does', needless);
      for (const [name, seconds] of outages.longest) {
        const least = script.longest.get(name) ?? 0;
        const message = `${name} was down for ${seconds} s, not ${least} s`;
        if (seconds > least + SLACK_SECONDS) fail("W8 an outage is about as short as the script's", message);
        if (seconds >= least + HARMFUL_SECONDS) fail("W8 no outage is five minutes longer than the script's", message);
      }
    },
  };
}
