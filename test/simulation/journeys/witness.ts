import type { Connections } from '../../../internal/engine/index.ts';
import type { Mint, World } from '../../../internal/simulator/index.ts';
import { createFaultPlan, createProcess, createSimConnections } from '../ports/index.ts';
import type { Check } from './checks/facts.ts';
import { CHECKS } from './checks/index.ts';
import { createTime } from './time.ts';

/** A failed check, which ends a journey. `check` names the kind of failure, which `shrink` must preserve. */
export class Violation extends Error {
  readonly check: string;

  constructor(check: string, message: string) {
    super(message);
    this.check = check;
  }
}

export type Witness = ReturnType<typeof createWitness>;

/** Passes Ichor's calls and results to the checks, and keeps a log of the journey. */
export function createWitness(world: World<Mint>) {
  const leaked = new Set<string>();
  const checks = CHECKS.map((create) => create({ world, leaked }));
  const faults = createFaultPlan(world, []);
  let first: Violation | undefined;
  let applies = 0;

  function ask(question: (check: Check) => string | undefined): void {
    for (const check of checks) {
      const problem = question(check);
      if (problem) first ??= new Violation(check.name, problem);
    }
  }

  /** The connections of one Ichor process. */
  function connect(): Connections {
    const connections = createSimConnections(world, createProcess('ichor'), faults);
    return {
      ...connections,
      talos(options) {
        const client = connections.talos(options);
        /** Checks a call against the node's state before the call, and only if the call reached the node. */
        const watched = async <T>(call: () => Promise<T>, judge: (check: Check, node: never) => string | undefined) => {
          const machine = world.at(client.address);
          const before = { config: machine?.config, persistent: machine?.persistent };
          const reply = await call();
          if (machine === undefined) return reply;
          const after = { config: machine.config, persistent: machine.persistent };
          Object.assign(machine, before);
          ask((check) => judge(check, machine as never));
          Object.assign(machine, after);
          return reply;
        };
        return {
          ...client,
          async apply(request, call) {
            if (request.dryRun === true) return client.apply(request, call);
            const reply = await watched(
              () => client.apply(request, call),
              (check, machine) => check.sent?.(machine, request.config.expose()),
            );
            applies += 1;
            return reply;
          },
          reboot: (mode, call) =>
            watched(
              () => client.reboot(mode, call),
              (check, machine) => check.rebooted?.(machine),
            ),
        };
      },
    };
  }

  return {
    world,
    leaked,
    story: [] as string[],
    time: createTime(world.clock),
    connect,
    ask,
    applies: () => applies,
    /** How many calls have changed something, apart from Ichor's own Leases and Events. */
    calls: () => faults.calls.filter((name) => !/\/(leases|events)\b/.test(name)).length,
    hasFailed: () => first !== undefined,
    throwIfFailed(): void {
      if (first !== undefined) throw first;
    },
    sleep: (ms: number): Promise<void> => world.clock.run(world.clock.sleep(ms)),
  };
}
