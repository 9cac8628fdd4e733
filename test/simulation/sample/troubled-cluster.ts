import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { loseNode, replaceNode } from '../../../internal/simulator/topology.ts';
import { createFaultPlan, createProcess, createSimConnections } from '../ports/index.ts';
import { aCluster, mint } from './cli-cluster.ts';
import { learningMint } from './learning-mint.ts';

/** A cluster with a real directory, whose nodes fail while the CLI rotates it. */
export async function aTroubledCluster(controlPlanes, workers, more = {}) {
  const cluster = await aCluster(controlPlanes, {
    ...more,
    workers,
    mint: learningMint(more.mint ?? mint, () => cluster.world.clock),
  });
  const { world, ichor, path, read, sleep } = cluster;
  const before = read('secrets.yaml');
  const withFlags = (command) => `${command} --yes${command.includes('rotate-key') ? '' : ' --settle 1s'}`;
  const printed = ({ stdout, stderr }) => `${stderr}${stdout}`;

  async function ok(line) {
    const run = await ichor(line);
    expect(run.code, printed(run)).toBe(0);
    return printed(run);
  }

  /** Runs a command, and interrupts it as soon as the condition holds. */
  async function until(line, condition) {
    const stop = new AbortController();
    let isOver = false;
    const poll = () => (isOver || condition() ? stop.abort() : world.clock.schedule(200, poll));
    poll();
    const connections = createSimConnections(world, createProcess('cli'), createFaultPlan(world, []));
    const run = await ichor(line, connections, stop.signal);
    isOver = true;
    return run;
  }

  function audit() {
    try {
      return read('audit.jsonl');
    } catch {
      return '';
    }
  }

  function within(ms) {
    const end = world.clock.now() + ms;
    return () => world.clock.now() > end;
  }

  /** Interrupts a rotation when it has entered the stage. */
  async function stopIn(stage, command) {
    const isDue = () => audit().includes(stage === 'AwaitingCredentials' ? `entering ${stage}` : `"stage":"${stage}"`);
    const run = await until(`${withFlags(command)} --follow`, isDue);
    expect(isDue(), printed(run).slice(-1_500)).toBe(true);
  }

  return {
    ...cluster,
    ok,
    until,
    stopIn,
    /** Loses a node when the rotation has entered the stage, and waits until Kubernetes has noticed. */
    async loseIn(stage, name, command) {
      await stopIn(stage, command);
      const machine = world.find(name);
      expect(loseNode(world, machine)).toBe(true);
      await sleep(60_000);
      return machine;
    },
    /** Runs a rotation that ends up blocked, and returns its output. */
    async blocked(command) {
      const run = await until(withFlags(command), within(600_000));
      expect(run.code, printed(run)).not.toBe(0);
      return printed(run) + (await ok('operation explain'));
    },
    /** Boots an empty machine with a join config that Ichor derives from the lost node's original config. */
    async replace(lost, name) {
      writeFileSync(join(path, 'usual.yaml'), lost.born);
      rmSync(join(path, 'join.yaml'), { force: true });
      await ok('operation join-config --from usual.yaml --to join.yaml');
      const machine = replaceNode(world, lost, { name, config: read('join.yaml') });
      await sleep(90_000);
      return machine;
    },
    async finish(command) {
      const run = await until(`${withFlags(command)} --follow`, within(3_600_000));
      expect(run.code, printed(run).slice(-2_000)).toBe(0);
      return printed(run);
    },
    /**
     * Checks that the cluster has exactly these nodes, each matches the new bundle, and every etcd has loaded only the
     * bundle's CA.
     */
    async expectRotated(names, dir = '.') {
      const { machines, drift, operation } = JSON.parse((await ichor(`cluster status -o json --dir ${dir}`)).stdout);
      expect(read(`${dir}/secrets.yaml`)).not.toBe(before);
      expect({ drift, operation }).toEqual({ drift: [], operation: null });
      expect(machines.map(({ name, node }) => `${name} ${node}`)).toEqual(
        names.toSorted().map((name) => `${name} Ready`),
      );
      const planes = world.planes().filter((each) => !world.lost.has(each));
      expect(world.etcd.members).toHaveLength(planes.length);
      for (const { plane } of planes) expect(plane.etcd.pool).toEqual([plane.etcdLeaf]);
    },
  };
}
