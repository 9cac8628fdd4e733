import { lastLine } from '../ichor.ts';
import { type LaneContext, NotDone, type Power, type Step } from '../model.ts';
import { checkNoneUnderWay } from '../operations.ts';
import { checkWhole, planesOf } from '../rotate.ts';

/** How long a node may keep responding after it is powered off, in ms. */
const OFF_WITHIN_MS = 5 * 60_000;

/** With one control plane off, an etcd rotation does not start, and leaves nothing behind. */
export const machineOff: Step = {
  id: 'machine-off',
  title: 'Power off one control plane and check that a rotation refuses to start',
  disturbs: 'needs one control plane to be powered off and on again',
  async run(context, checks) {
    const planes = planesOf(context);
    const machine = planes.at(-1);
    if (machine === undefined || planes.length < 3) {
      throw new NotDone(`needs three control planes, found ${planes.length}`);
    }
    const power = context.power ?? powerByHand(context);
    await power.off(machine.name).catch(async (error: unknown) => {
      // Ctrl-C may have come after the node lost power.
      if (context.interrupted?.aborted) await powerOn(context, power, machine.name);
      throw error;
    });
    try {
      const isOff = await isGone(context, machine);
      checks.that(`${machine.name} is off`, isOff, `its Talos API ${isOff ? 'is unreachable' : 'still answers'}`);
      // With every node running, the rotation would start and reboot them.
      if (!isOff) return;
      const started = await context.ichor.run([
        'cluster',
        'rotate',
        '--only',
        'etcd',
        '--restart-policy',
        'never',
        '--yes',
      ]);
      checks.that(
        'ichor refuses to start',
        started.code === 4,
        `exit code ${started.code}: ${lastLine(started.output)}`,
      );
      // The notices before the error name each node that is slow to answer.
      const refusal = /^error: .*/ms.exec(started.output)?.[0] ?? '';
      checks.that('the error names the node', refusal.includes(machine.name), lastLine(started.output));
      await checkNoneUnderWay(context, checks);
    } finally {
      await powerOn(context, power, machine.name);
    }
    await checkWhole(context, checks);
  },
};

async function powerOn(context: LaneContext, power: Power, machine: string): Promise<void> {
  try {
    await power.on(machine);
  } catch (error) {
    context.say(`warning: ${machine} may still be off. Power it on.`);
    throw error;
  }
}

function powerByHand({ ask }: LaneContext): Power {
  if (ask === undefined) {
    throw new NotDone('needs a terminal, or --power-off and --power-on');
  }
  const wait = async (question: string): Promise<void> => {
    if (!(await ask(question))) throw new NotDone('the power change was not confirmed');
  };
  return {
    off: (machine) => wait(`Power off ${machine} now. Is it off?`),
    on: (machine) => wait(`Power on ${machine} again. Is it on?`),
  };
}

async function isGone(
  { readings, clock, interrupted }: LaneContext,
  machine: Parameters<typeof readings.bootId>[0],
): Promise<boolean> {
  const deadline = clock.monotonic() + OFF_WITHIN_MS;
  while (clock.monotonic() < deadline) {
    interrupted?.throwIfAborted();
    const answered = await readings.bootId(machine).then(
      () => true,
      () => false,
    );
    if (!answered) return true;
    await clock.sleep(1_000);
  }
  return false;
}
