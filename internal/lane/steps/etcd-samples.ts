import type { AuditLine } from '../audit.ts';
import type { Hold } from '../hold.ts';
import type { LaneContext } from '../model.ts';
import { readUntil } from '../patience.ts';
import type { Machine } from '../readings.ts';
import { planesOf, type Rotated, rotate } from '../rotate.ts';

/** What one node showed at one point of an etcd CA rotation. */
export interface Sample {
  readonly machine: string;
  /** `start`, `end`, or the stage whose config the node had just received. */
  readonly at: string;
  readonly bootId: string;
  /** The fingerprints in etcd's `ca.crt`. Empty on a worker. */
  readonly trust: readonly string[];
  /** Read only in Issuing: whether etcd is healthy, and the first CA has signed its certificate. */
  readonly worksWithFirst?: boolean;
}

/** A rotation of the etcd CA, with its samples in the order of time. A node that did not answer has none. */
export interface Sampled extends Rotated {
  readonly samples: readonly Sample[];
}

/** The stages in which a control plane gets a config. It reboots at most once in each, after that config. */
export const STAGES: readonly string[] = ['Accepting', 'Issuing', 'Dropping'];

/** Runs a rotation that includes the etcd CA, and reads each control plane while it is paused after each config. */
export async function rotateEtcd(
  context: LaneContext,
  args: readonly string[],
  others: readonly Hold[] = [],
): Promise<Sampled> {
  const samples: Sample[] = [];
  async function sampleAll(at: string): Promise<void> {
    const read = context.machines.map((machine) => readUntil(context, () => sample(context, machine, at)));
    samples.push(...(await Promise.all(read)).filter((each) => each !== undefined));
  }
  const holds = planesOf(context).map(
    (machine): Hold => ({
      at: (line) => line.effect === 'apply-config' && line.machine === machine.name && STAGES.includes(line.stage),
      async work({ stage }, later) {
        const old = samples.find((each) => each.machine === machine.name && each.at === 'start')?.trust[0];
        const held = await readUntil(
          context,
          async () => ({
            found: await sample(context, machine, stage).catch(() => undefined),
            config: configState(await later(), machine.name),
          }),
          ({ found, config }) => config === 'past' || (config === 'current' && !!found && hasArrived(found, old)),
        );
        if (held?.config === 'current' && held.found) samples.push(held.found);
      },
    }),
  );
  await sampleAll('start');
  const rotated = await rotate(context, args, [...holds, ...others]);
  await sampleAll('end');
  return { ...rotated, samples };
}

async function sample({ readings }: LaneContext, machine: Machine, at: string): Promise<Sample> {
  const bootId = await readings.bootId(machine);
  const trust = machine.role === 'worker' ? [] : await readings.etcdTrustFile(machine);
  const found = { machine: machine.name, at, bootId, trust };
  if (at !== 'Issuing') return found;
  const { trusted, leafByFirst } = await readings.etcdPki(machine);
  return { ...found, worksWithFirst: leafByFirst && trusted[0] === trust[0] && (await readings.etcdHealthy(machine)) };
}

/** Whether the node has accepted the config, and has had no other config or reboot since. */
function configState(later: readonly AuditLine[], name: string): 'sent' | 'current' | 'past' {
  const [answer, ...more] = later.filter(
    ({ machine, effect }) => machine === name && (effect === 'apply-config' || effect === 'reboot'),
  );
  if (answer === undefined) return 'sent';
  return answer.outcome === 'ok' && more.length === 0 ? 'current' : 'past';
}

/** Whether to stop waiting for a stage. The file of Dropping stays, and is read at the end. */
function hasArrived({ at, trust, worksWithFirst }: Sample, old: string | undefined): boolean {
  if (at === 'Accepting') return trust.length > 1;
  return at !== 'Issuing' || (trust[0] !== old && worksWithFirst === true);
}
