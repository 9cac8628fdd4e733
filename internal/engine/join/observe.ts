import { joinSecretsOf } from '../../../pkg/bundle/index.ts';
import { readBootstrapSecret } from '../../../pkg/kube/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { readLoadedJoinSecrets } from '../../../pkg/talos/index.ts';
import { withoutSetAside } from '../../rotation/excluded.ts';
import type { JoinObservation, NodeJoin } from '../../rotation/join/observation.ts';
import { needsProbes } from '../../rotation/join/verify.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { viaAny } from '../observe/kubernetes.ts';
import type { Memory, Observed, ObserveInput } from '../observe/observe.ts';
import { digestOf } from '../observe/standing.ts';
import { readingOf } from '../unknown.ts';
import { probeTokens } from './probes.ts';
import { JOIN_TOOLS } from './tools.ts';

type ConfigCache = Map<string, { readonly digest: string; readonly value: Omit<NodeJoin, 'loaded'> }>;

/** Lives as long as the run's memory. */
const caches = new WeakMap<Memory, ConfigCache>();

/** Adds the join secrets of every node, the record and the probes to an observation. */
export async function observeJoin(input: ObserveInput, base: Observed): Promise<Observed> {
  const { ports, session, memory, operation } = input;
  const { state } = base;
  const stored = await readingOf(() => readJoinRecord(ports.store, state.bundle));
  const record = stored.known ? stored.value : undefined;
  const machines = await Promise.all(base.observation.machines.map((machine) => withJoin(input, machine)));
  const value = record && {
    owner: record.operation,
    old: joinFingerprints(record.old),
    new: joinFingerprints(record.new),
  };
  let join: JoinObservation = {
    record: stored.known ? { known: true, value } : stored,
    bundle: joinFingerprints(joinSecretsOf(state.bundle)),
  };
  const observation: Observation = { ...base.observation, machines, join };
  if (record !== undefined && needsProbes(withoutSetAside(observation))) {
    const ask = machines.filter(({ role }) => role === 'controlplane');
    const { bootstrapToken } = record.old;
    const [probes, hasOldSecret] = await Promise.all([
      probeTokens({ session, state, record, machines, allowIndirect: operation.spec.unreachableEndpoints !== 'Hold' }),
      bootstrapToken &&
        viaAny({ session, ask }, async (client) => (await readBootstrapSecret(client, bootstrapToken)) === 'present'),
    ]);
    join = { ...join, probes, hasOldSecret };
  }
  return {
    ...base,
    observation: { ...observation, join, now: memory.time.now(operation) },
    async lookAgain(name) {
      const machine = await base.lookAgain(name);
      return machine && withJoin(input, machine);
    },
  };
}

async function withJoin(
  { ports, session, memory }: ObserveInput,
  machine: MachineObservation,
): Promise<MachineObservation> {
  const { talos, name } = machine;
  if (!talos.known) return { ...machine, join: talos };
  const cache: ConfigCache = caches.get(memory) ?? new Map();
  caches.set(memory, cache);
  const { configDigest: digest } = talos.value;
  const join = await readingOf(() =>
    session.talos(machine, async (client) => {
      let known = cache.get(name);
      if (known?.digest !== digest) {
        const text = (await client.configuration('active')).config.expose();
        if (digestOf(text) !== digest) throw new Error('its config changed while it was read');
        known = { digest, value: (ports.joinTools ?? JOIN_TOOLS).readConfig(text, `the configuration of ${name}`) };
        cache.set(name, known);
      }
      return { ...known.value, loaded: await readLoadedJoinSecrets(client) };
    }),
  );
  return { ...machine, join };
}
