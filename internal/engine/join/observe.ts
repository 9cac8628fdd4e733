import { type JoinRotationRecord, joinSecretsOf } from '../../../pkg/bundle/index.ts';
import { readBootstrapSecret } from '../../../pkg/kube/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { DISCOVERY_CONFIG, type TalosMachine } from '../../../pkg/talos/index.ts';
import { delivered } from '../../rotation/join/delivery.ts';
import type { JoinObservation, NodeJoin } from '../../rotation/join/observation.ts';
import { joinTargets, nodeJoin } from '../../rotation/join/state.ts';
import { needsProbes } from '../../rotation/join/verify.ts';
import { isApproved } from '../../rotation/membership/approvals.ts';
import { withoutSetAside } from '../../rotation/membership/participation.ts';
import type { MachineObservation, Observation, PkiReading } from '../../rotation/observation.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { viaAny } from '../observe/kubernetes.ts';
import type { Memory, Observed, ObserveInput } from '../observe/observe.ts';
import { digestOf } from '../observe/standing.ts';
import { readingOf } from '../unknown.ts';
import { readMesh } from './mesh.ts';
import { probeTokens } from './probes.ts';
import { JOIN_TOOLS } from './tools.ts';
import { ownUnsaved } from './unsaved.ts';

type ConfigCache = Map<string, { readonly digest: string; readonly value: Omit<NodeJoin, 'loaded'> }>;

/** Caches what was read from each node's machine config, for one run of the engine. */
const caches = new WeakMap<Memory, ConfigCache>();

/** Adds to an observation each node's join secrets, their rotation record, and which tokens the cluster accepts. */
export async function observeJoin(input: ObserveInput, base: Observed): Promise<Observed> {
  const { ports, session, memory, operation } = input;
  const { state } = base;
  const stored = await readingOf(() => readJoinRecord(ports.store, state.bundle));
  const record = stored.known ? stored.value : undefined;
  const read = await Promise.all(base.observation.machines.map((machine) => withJoin(input, base, record, machine)));
  const isRebooted = delivered({ observation: { operation, machines: read } }, 'reboot').length > 0;
  const machines = isRebooted
    ? await Promise.all(read.map((machine) => withRebootRisks(input, record, machine)))
    : read;
  const value = record && {
    owner: record.operation,
    old: joinFingerprints(record.old),
    new: joinFingerprints(record.new),
  };
  let join: JoinObservation = {
    record: stored.known ? { known: true, value } : stored,
    bundle: joinFingerprints(joinSecretsOf(state.bundle)),
    isInside: ports.store.isInside?.(),
  };
  const observation: Observation = { ...base.observation, machines, join };
  if (record !== undefined) {
    // Probe only approved control planes, because a probe sends them the new token.
    const planes = machines.filter((node) => node.role === 'controlplane' && isApproved(observation, node));
    const isProbed = needsProbes(withoutSetAside(observation));
    const allowIndirect = operation.spec.unreachableEndpoints !== 'Hold';
    const ask = planes.filter(({ apiServer }) => apiServer?.known && apiServer.value.ready);
    const isWatched = operation.status.joinRotation?.bootstrapTokenRevokedAt !== undefined && ask.length > 0;
    const { bootstrapToken } = record.old;
    const [probes, hasOldSecret] = await Promise.all([
      isProbed
        ? (input.earlier?.join?.probes ?? probeTokens({ session, state, record, planes, allowIndirect }))
        : undefined,
      bootstrapToken && (isProbed || isWatched)
        ? viaAny({ session, ask }, async (client) => (await readBootstrapSecret(client, bootstrapToken)) === 'present')
        : undefined,
    ]);
    const { bootstrapToken: next } = record.new;
    const isRefused = probes?.some(({ target, outcome }) => target === 'bootstrap-token' && outcome === 'unknown');
    const secret =
      next && isRefused ? await viaAny({ session, ask }, (client) => readBootstrapSecret(client, next)) : undefined;
    join = { ...join, probes, hasOldSecret, lacksNewSecret: secret?.known && secret.value === 'absent' };
  }
  return {
    ...base,
    observation: { ...observation, join, now: memory.time.now(operation) },
    async lookAgain(name) {
      const machine = await base.lookAgain(name);
      return machine && withJoin(input, base, record, machine);
    },
  };
}

async function withJoin(
  { ports, session, memory, operation }: ObserveInput,
  base: Observed,
  record: JoinRotationRecord | undefined,
  machine: MachineObservation,
): Promise<MachineObservation> {
  const { talos, name } = machine;
  // A reading that a wait reuses has its join secrets already.
  if (machine.join !== undefined) return machine;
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
      const { config, usesKubeSpan } = known.value;
      const readsPeers = usesKubeSpan && joinTargets({ operation }).includes('cluster-identity');
      return {
        ...known.value,
        loaded: await readLoaded(client, talos.value.pki),
        mesh: readsPeers
          ? await readMesh(client, {
              clusterId: base.state.bundle.clusterId,
              addresses: addressesOf(base, machine),
              isDue: config['cluster-identity'] !== joinFingerprints(record?.new ?? {})['cluster-identity'],
            })
          : undefined,
        unsaved: await ownUnsaved(operation, record, { client, talos: talos.value, config }),
      };
    }),
  );
  if (!join.known || join.value.unsaved === undefined) return { ...machine, join };
  // The staged or trial config is Ichor's own and may be overwritten, so hide it from the gates that protect such
  // configs.
  return { ...machine, join, talos: { ...talos, value: { ...talos.value, keptDigest: digest } } };
}

async function readLoaded(
  client: TalosMachine,
  { talosToken, bootstrapToken }: PkiReading,
): Promise<NodeJoin['loaded']> {
  const identity = (await client.get(DISCOVERY_CONFIG))?.spec.identity;
  return {
    ...(talosToken && { 'talos-token': talosToken }),
    ...(bootstrapToken && { 'bootstrap-token': bootstrapToken }),
    ...(identity && { 'cluster-identity': identity }),
  };
}

function addressesOf({ machines }: Observed, { name, address, talos }: MachineObservation): string[] {
  const etcd = talos.known ? talos.value.etcd : undefined;
  const others = machines.find((each) => each.name === name)?.otherAddresses ?? [];
  return [address, ...others, ...((etcd?.known && etcd.value.addresses) || [])];
}

/** Adds the reboot risks of a node that has yet to get the new token, workers included. */
async function withRebootRisks(
  { session, memory }: ObserveInput,
  record: JoinRotationRecord | undefined,
  machine: MachineObservation,
): Promise<MachineObservation> {
  const token = nodeJoin(machine)?.config['talos-token'];
  const isDue = token !== undefined && token !== joinFingerprints(record?.new ?? {})['talos-token'];
  if (!isDue || machine.rebootRisks !== undefined) return machine;
  return { ...machine, rebootRisks: await readingOf(() => session.talos(machine, memory.rebootRisks)) };
}
