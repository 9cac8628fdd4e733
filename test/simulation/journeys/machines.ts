import {
  beginReboot,
  bootstrapEtcd,
  editConfiguration,
  powerOff,
  powerOn,
  type SimMachine,
  setCutOff,
  storeConfiguration,
} from '../../../internal/simulator/index.ts';
import { destroyNode, loseNode, replaceNode } from '../../../internal/simulator/topology.ts';
import { createHands, type Terminal as RemedyTerminal } from '../harness/operator/hands.ts';
import { membersOf } from './checks/facts.ts';
import type { NodeEvent } from './journey.ts';
import type { Witness } from './witness.ts';

const TALOS_TOKEN = /(?<=^machine:$[\s\S]*?^ +token: )\S+/m;

/** Matches the next step for a store that is outdated. */
export const NEEDS_CURRENT_BUNDLE = /^Next: (Use|Take) the current bundle/m;

export type Machines = ReturnType<typeof createMachines>;

interface Ichor extends RemedyTerminal {
  joinArgs(): Promise<string[] | undefined>;
  /** Generates a machine's config. If `patch` is given, it is used instead of the store's encryption patch. */
  configFor(...args: [...Parameters<RemedyTerminal['configFor']>, patch?: string | undefined]): Promise<string>;
}

/** Simulates machine failures, and the manual changes that the user makes to machines without Ichor. */
export function createMachines(witness: Witness, ichor: Ichor) {
  const { world, story, sleep } = witness;
  const hands = createHands(world, ichor);
  let tokens = 0;
  /** The Talos token that each machine had before the owner last changed it. */
  const earlier = new Map<SimMachine, string>();
  /** The advice that the user has followed since the last incident. Following it again would not help. */
  const done = new Set<string>();
  const once = (deed: string): boolean => !done.has(deed) && done.add(deed).has(deed);

  const isOff = (machine: SimMachine): boolean => (!machine.isUp || machine.isCutOff) && !world.lost.has(machine);

  const setToken = (machine: SimMachine, token: string): void =>
    void storeConfiguration(world, machine, machine.config.replace(TALOS_TOKEN, token), { staged: false });

  async function replace(machine: SimMachine): Promise<boolean> {
    const isReplaced = await hands({
      action: 'replace',
      node: machine.name,
      description: '',
      args: await ichor.joinArgs(),
    });
    await sleep(120_000);
    return isReplaced;
  }

  /** Rebuilds the only control plane with a config from Ichor. etcd keeps its data, as if from a fresh snapshot. */
  async function rebuild(machine: SimMachine): Promise<void> {
    powerOff(world, machine, undefined);
    await sleep(60_000);
    const config = await ichor.configFor(machine, await ichor.joinArgs());
    storeConfiguration(world, machine, config, { staged: true });
    await sleep(1_000);
    powerOn(world, machine);
    await sleep(120_000);
  }

  function undoToken(output: string): boolean {
    if (!/(Talos join token|talos-token)[\s\S]*[Uu]ndo the change/.test(output) || earlier.size === 0) return false;
    story.push('the user undoes the change of the Talos token');
    for (const [machine, token] of earlier) setToken(machine, token);
    earlier.clear();
    return true;
  }

  async function reset(output: string): Promise<boolean> {
    if (!/reset it at its console/i.test(output)) return false;
    // A reset needs a config from the current bundle, so the user gets that bundle first.
    if (NEEDS_CURRENT_BUNDLE.test(output)) return false;
    const machine =
      membersOf(world).find(({ isUp, apid, name }) => isUp && apid.state !== 'serving' && output.includes(name)) ??
      world.find(/^Next: .*does not have the Talos CA of ([\w-]+)/m.exec(output)?.[1] ?? '') ??
      membersOf(world).find(
        ({ name }) => output.includes(`If ${name} has returned with old secrets`) && once(`reset ${name}`),
      );
    return machine !== undefined && replace(machine);
  }

  async function applyByHand(output: string): Promise<boolean> {
    const named = /save the config of (\S+), and replace it|(\S+) runs Talos .* needs a reboot to change/.exec(output);
    const machine = output.includes('to one control plane with talosctl')
      ? world.planes().find(({ isUp }) => isUp)
      : world.machines().find(({ name, address }) => [name, address].includes(named?.[1] ?? named?.[2] ?? ''));
    if (machine === undefined) return false;
    await applyCurrent(machine);
    return true;
  }

  async function applyCurrent(machine: SimMachine): Promise<void> {
    story.push(`the user applies a current config to ${machine.name}, with a reboot`);
    storeConfiguration(world, machine, await ichor.configFor(machine, undefined), { staged: true });
    beginReboot(world, machine);
    await sleep(120_000);
  }

  async function upgrade(output: string): Promise<boolean> {
    const old = world.planes().filter(({ version }) => /^1\.1[23]\./.test(version));
    if (old.length === 0 || !/upgrade (the control planes )?to Talos 1\.14/i.test(output)) return false;
    story.push('the user upgrades the control planes');
    for (const machine of old) {
      machine.hardware.stagedVersion = '1.14.1';
      beginReboot(world, machine);
      await sleep(120_000);
    }
    return true;
  }

  async function rebootStale(output: string): Promise<boolean> {
    const isAdvised = ({ name }: SimMachine): boolean =>
      output.includes('reboot it so that etcd loads its certificates') ||
      output.includes(`Reboot ${name} with talosctl`);
    const stale = world.planes().filter((each) => each.isUp && isAdvised(each) && once(`reboot ${each.name}`));
    if (stale.length === 0) return false;
    story.push('the user reboots the control planes that Ichor names');
    for (const machine of stale) beginReboot(world, machine);
    await sleep(120_000);
    return true;
  }

  return {
    hands,
    offWorkers: (): string[] =>
      world.machines().flatMap((each) => (!each.plane && (!each.isUp || each.isCutOff) ? [each.name] : [])),

    async happen(what: NodeEvent, name: string) {
      const machine = world.find(name);
      if (machine === undefined || !machine.isUp || machine.isCutOff) return;
      done.clear();
      if (what === 'power-off') powerOff(world, machine, undefined);
      else if (what === 'cut-off') setCutOff(world, machine, true);
      else if (what === 'edit-config') editConfiguration(world, machine);
      else if (what === 'revert-node') storeConfiguration(world, machine, machine.born, { staged: false });
      else if (machine.plane !== undefined && world.planes().length === 1) await rebuild(machine);
      else if (what === 'replace-node') await replace(machine);
      else loseNode(world, machine);
      await sleep(60_000);
    },

    /** The owner replaces the Talos token with talosctl, on every node that is up. */
    async changeToken(): Promise<void> {
      tokens += 1;
      for (const machine of membersOf(world).filter((each) => !isOff(each))) {
        earlier.set(machine, TALOS_TOKEN.exec(machine.config)?.[0] ?? '');
        setToken(machine, `hand0${tokens}.0123456789abcdef`);
      }
      await sleep(60_000);
    },

    async powerOn(): Promise<void> {
      const off = world.machines().filter(isOff);
      for (const machine of off) {
        setCutOff(world, machine, false);
        powerOn(world, machine);
      }
      if (off.length > 0) await sleep(120_000);
    },

    /** Replaces the machines that are lost, and the workers without a Talos API. Returns false if there are none. */
    async replaceLost(): Promise<boolean> {
      const lost = world
        .machines()
        .filter((each) => world.lost.has(each) || (!each.plane && each.apid.state !== 'serving'));
      for (const machine of lost) await replace(machine);
      return lost.length > 0;
    },

    /** The only control plane is destroyed, and a new one recovers etcd from a snapshot. */
    async recover(snapshot: Uint8Array, patch: string | undefined): Promise<void> {
      const [machine] = world.planes() as [SimMachine];
      done.clear();
      destroyNode(world, machine);
      await sleep(60_000);
      const config = await ichor.configFor(machine, await ichor.joinArgs(), patch);
      await world.mint.learn?.(machine, config);
      bootstrapEtcd(world, replaceNode(world, machine, { config }) as SimMachine, snapshot);
      await sleep(120_000);
    },

    /** Performs a manual step that Ichor's output describes. Returns false if it describes none that is possible. */
    followText: async (output: string): Promise<boolean> =>
      undoToken(output) ||
      (await reset(output)) ||
      (await applyByHand(output)) ||
      (await rebootStale(output)) ||
      upgrade(output),
  };
}
