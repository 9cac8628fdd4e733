import { copyFileSync, cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { loseNode } from '../../../internal/simulator/topology.ts';
import { powerOff, powerOn, storeConfiguration } from '../../../internal/simulator/transitions.ts';
import { anEmptyFolder } from '../sample/ca-cluster.ts';

function empty(directory) {
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
}

/** Takes a journey through its mishaps. After the last one, the operator still has to settle what is left. */
export async function travel({ options, mishaps, copiedAt }, cluster, desk) {
  const { world, path } = cluster;
  let command = `cluster rotate ${options}`;
  let hasStarted = false;

  const isOver = async () => !/"phase": ?"(?!Completed)/.test((await desk.ichor('operation list -o json')).stdout);

  /** Starts or resumes the rotation, unless it is over. */
  async function rotateFor(ms) {
    if (hasStarted && (await isOver())) return;
    await desk.ichor(hasStarted ? 'cluster rotate' : command, ms);
    hasStarted = true;
  }

  async function restoreCopy(afterMs) {
    await rotateFor(Math.max(1_000, afterMs * copiedAt));
    const copy = cluster.copy();
    await rotateFor(afterMs * (1 - copiedAt));
    empty(path);
    cpSync(copy, path, { recursive: true });
    await cluster.sleep(120_000);
  }

  const happen = {
    'older-copy': restoreCopy,
    async 'older-copy-aborted'(afterMs) {
      await restoreCopy(afterMs);
      await desk.follow('operation abort');
    },
    async 'lost-directory'(afterMs) {
      await rotateFor(afterMs);
      const talosconfig = join(anEmptyFolder(), 'talosconfig');
      copyFileSync(join(path, 'talosconfig'), talosconfig);
      empty(path);
      await cluster.sleep(120_000);
      const { stdout } = await desk.ichor(`cluster import --dir ${path} --talosconfig ${talosconfig}`);
      command = /^ {2}ichor (cluster rotate .*)$/m.exec(stdout)?.[1];
      if (command !== undefined) await desk.ichor(command, 5_000);
    },
    async escalation(afterMs) {
      await rotateFor(afterMs);
      await desk.follow('cluster rotate --all --compromised');
    },
    async abort(afterMs) {
      await rotateFor(afterMs);
      await desk.ichor('operation abort', afterMs);
    },
    async 'lost-control-plane'(afterMs) {
      await rotateFor(afterMs);
      // Ichor has no part in replacing a node between rotations.
      if (await isOver()) return;
      loseNode(world, world.planes()[afterMs % 3]);
      await cluster.sleep(60_000);
    },
    async 'excluded-worker-returns'() {
      const worker = world.find('w1');
      powerOff(world, worker, undefined);
      await desk.ichor(`${command} --exclude-node w1`);
      await desk.settle();
      powerOn(world, worker);
      await cluster.sleep(120_000);
      // Without a Talos API, all that Ichor can do is to say that it needs a reset.
      if (
        /reset it at its console/i.test((await desk.ichor('cluster status')).output) &&
        worker.apid.state !== 'serving'
      )
        await desk.hands({ action: 'replace', node: 'w1', description: '' });
      await cluster.sleep(120_000);
    },
    async 'reverted-node'(afterMs) {
      await desk.ichor(command);
      await desk.settle();
      const machine = world.machines()[afterMs % world.machines().length];
      world.trace(`${machine.name} is reverted`);
      storeConfiguration(world, machine, machine.born, { staged: false });
      await cluster.sleep(120_000);
    },
  };
  for (const { what, afterMs } of mishaps) {
    desk.log.push(`--- ${what}`);
    await happen[what](afterMs);
  }
}
