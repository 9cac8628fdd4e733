import { hash } from 'node:crypto';
import { CA_TARGETS, type CaTarget, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import { type Guests, readGuests } from '../../../pkg/machineconfig/guests.ts';
import {
  type CaView,
  isOmniEndpoint,
  type MachineConfigView,
  type OpenMachineConfig,
  openMachineConfig,
  readShutdownDelayMs,
} from '../../../pkg/machineconfig/index.ts';
import { givesPodsTalosAccess } from '../../../pkg/machineconfig/talos-api-access.ts';
import { readVirtualIps, type VirtualIp } from '../../../pkg/machineconfig/virtual-ip.ts';
import { splitAddress } from '../../../pkg/net/index.ts';
import { type Certificate, type Fingerprint, shortFingerprint } from '../../../pkg/pki/index.ts';
import type { ClusterNames, ConfigStanding } from '../../rotation/observation.ts';
import { straysOf } from '../../store/lost-rotation.ts';
import { type CaChange, changesOf } from '../material.ts';
import type { ClusterState } from '../ports.ts';
import { whySecretIsMissed } from './unknown-places.ts';

/** The parts of a machine config that the engine compares. */
export interface ReadConfig {
  /** SHA-256 of its bytes, lower-case hex. */
  readonly digest: string;
  readonly standing: Readonly<Record<CaTarget, ConfigStanding>>;
  /** The first problem that keeps Ichor from editing this config, with its field and line. */
  readonly unfit?: string;
  readonly role: MachineConfigView['role'];
  /** Where kube-apiserver listens; control planes only. */
  readonly apiServerPort?: number;
  readonly shutdownDelayMs: number;
  readonly virtualIps: readonly VirtualIp[];
  readonly podsHaveTalosAccess: boolean;
  readonly guests: Guests | undefined;
  readonly cluster: ClusterNames;
  /** The host of the cluster endpoint. */
  readonly endpointHost?: string;
  /** Every CA that this config makes etcd trust. */
  readonly etcdCas: readonly Fingerprint[];
}

/** The stored state that machine configs are compared with. */
export interface Expected {
  readonly state: ClusterState;
  readonly replaced: ReplacedCas;
}

/** Maps the fingerprint of each replaced CA to the name of the operation that replaced it. */
export type ReplacedCas = ReadonlyMap<Fingerprint, string>;

/** The CAs that the completed ones of these operations have replaced. */
export function replacedBy(operations: readonly TalosOperation[]): ReplacedCas {
  return new Map(
    operations
      .filter(({ status }) => status.stage === 'Done')
      .flatMap(({ metadata, status }) =>
        status.caRotation.certificates.map((each) => [each.old as Fingerprint, metadata.name] as const),
      ),
  );
}

/**
 * Reads machine configs and parses each text only once, because parsing is the main cost of observing an idle cluster.
 */
export interface ConfigReader {
  read(config: string, expected: Expected, where: string): ReadConfig;
}

/** The cache size: enough for the configs of 1,000 clusters of ten nodes. An entry takes half a kilobyte. */
const REMEMBERED = 10_000;

/**
 * Creates a reader that caches the results for recent configs, but never their text. Any number of clusters may share
 * it.
 */
export function createConfigReader(limit = REMEMBERED, digestOfText = digestOf): ConfigReader {
  const known = new Map<string, ReadConfig>();
  return {
    read(config, expected, where) {
      const digest = digestOfText(config);
      const key = `${digest} ${materialKey(expected.state)} ${replacedKey(expected.replaced)}`;
      const before = known.get(key);
      // While half of the cache is free, no entry is close to eviction, so the order need not be updated.
      if (before !== undefined && known.size <= limit / 2) return before;
      // A Map keeps insertion order, so reinserting an entry marks it as the most recently used.
      known.delete(key);
      const read = before ?? {
        digest,
        ...readOf(openMachineConfig(config, where), expected),
        shutdownDelayMs: readShutdownDelayMs(config),
        virtualIps: readVirtualIps(config),
        podsHaveTalosAccess: givesPodsTalosAccess(config),
        guests: readGuests(config),
      };
      known.set(key, read);
      const [oldest] = known.keys();
      if (known.size > limit && oldest !== undefined) known.delete(oldest);
      return read;
    },
  };
}

function readOf(
  config: OpenMachineConfig,
  expected: Expected,
): Omit<ReadConfig, 'digest' | 'shutdownDelayMs' | 'virtualIps' | 'podsHaveTalosAccess' | 'guests'> {
  const { problems, apiServerPort, clusterName, endpoint, etcd, role } = config.view();
  const missed = whySecretIsMissed(config.text, expected.state.bundle);
  const [problem] = problems;
  const host = URL.parse(endpoint ?? '')?.host;
  return {
    role,
    cluster: { clusterName, endpoint },
    ...(host && { endpointHost: splitAddress(host, 0).host }),
    standing: configStandings(config, expected),
    etcdCas: etcd?.bundle.map(({ fingerprint }) => fingerprint) ?? [],
    ...(apiServerPort === undefined ? {} : { apiServerPort }),
    ...(problem === undefined ? {} : { unfit: `line ${problem.line}: ${problem.field}: ${problem.message}` }),
    ...(missed !== undefined && { unfit: missed }),
    ...(isOmniEndpoint(endpoint) && { unfit: 'Omni manages this cluster and would undo the change. Rotate in Omni' }),
  };
}

/** SHA-256 of a configuration's bytes, lower-case hex. */
export function digestOf(config: string): string {
  return hash('sha256', config, 'hex');
}

/**
 * The state of a machine config for each target, compared with the rotation record, the bundle and the CAs replaced
 * earlier.
 */
export function configStandings(config: OpenMachineConfig, expected: Expected): Record<CaTarget, ConfigStanding> {
  const changes = new Map(changesOf(expected.state).map((change) => [change.target, change]));
  const entries = CA_TARGETS.map((target): [CaTarget, ConfigStanding] => {
    const change = changes.get(target);
    if (issuesWithStray(config, expected, target)) return [target, { stage: 'Before' }];
    return [target, change === undefined ? beforeAny(config.view(), expected, target) : during(config, change)];
  });
  return Object.fromEntries(entries) as Record<CaTarget, ConfigStanding>;
}

/** A cache key for the stored CAs that a config is compared with. Each observation needs it for every node. */
function materialKey(state: ClusterState): string {
  const known = materialKeys.get(state);
  if (known !== undefined) return known;
  const ours = changesOf(state).flatMap((change) => [
    change.old.certificate.fingerprint,
    change.new.certificate.fingerprint,
  ]);
  const held = CA_TARGETS.map((target) => caOf(state.bundle, target).certificate.fingerprint);
  // Hashed to keep it short, because it is part of the cache key of every config.
  const key = digestOf([...ours, '/', ...held, '/', ...straysOf(state.lost)].join(' '));
  materialKeys.set(state, key);
  return key;
}

const materialKeys = new WeakMap<ClusterState, string>();

/** A cache key for the set of replaced CAs, which changes only when operations add to it. */
function replacedKey(replaced: ReplacedCas): string {
  if (replaced.size === 0) return '';
  const known = replacedKeys.get(replaced);
  if (known !== undefined) return known;
  const key = digestOf([...replaced].flat().join(' '));
  replacedKeys.set(replaced, key);
  return key;
}

const replacedKeys = new WeakMap<ReplacedCas, string>();

function issuesWithStray(config: OpenMachineConfig, { state }: Expected, target: CaTarget): boolean {
  const strays = state.lost?.strays[target];
  const found = strays && ISSUING[target](config.view());
  return found?.isList === false && strays?.includes(found.certificates[0]?.fingerprint ?? '') === true;
}

function during(config: OpenMachineConfig, change: CaChange): ConfigStanding {
  const { stage, reason } = config.standing(change);
  return stage === 'Foreign' ? { stage, why: reason ?? 'it matches no stage of this rotation' } : { stage };
}

/**
 * Judges a config for a target that is not being rotated. The config must hold the bundle's CA and issue with no other.
 * The cluster's owner may add accepted CAs, except one that an operation replaced: a node that accepts such a CA has
 * come back with an older disk.
 */
function beforeAny(view: MachineConfigView, { state, replaced }: Expected, target: CaTarget): ConfigStanding {
  const expected = caOf(state.bundle, target).certificate.fingerprint;
  const back = ACCEPTED[target](view).find(({ fingerprint }) => fingerprint !== expected && replaced.has(fingerprint));
  if (back !== undefined) {
    const { fingerprint } = back;
    const why = `the configuration accepts ${shortFingerprint(fingerprint)}, which the operation ${replaced.get(fingerprint)} replaced; remove it from the accepted CAs`;
    return { stage: 'Foreign', why };
  }
  const found = ISSUING[target](view);
  if (found === undefined) return { stage: 'NotConcerned' };
  const { isList } = found;
  const certificates = found.certificates.filter(
    ({ fingerprint }) => !state.lost?.strays[target]?.includes(fingerprint),
  );
  const isThere = certificates.some(({ fingerprint }) => fingerprint === expected);
  // A worker may have a list of accepted CAs instead of an issuing CA, and the cluster's owner may have added others to
  // it.
  if (isThere && (certificates.length === 1 || (isList && view.role === 'worker'))) return { stage: 'Before' };
  const texts = certificates.map((each) => shortFingerprint(each.fingerprint)).join(', ') || 'nothing';
  return { stage: 'Foreign', why: `the configuration holds ${texts}; the bundle holds ${shortFingerprint(expected)}` };
}

/**
 * Reads each target's accepted CAs, which on workers are the only CAs. Several certificates in `cluster.etcd.ca` are
 * compared as one value.
 */
const ACCEPTED: Readonly<Record<CaTarget, (view: MachineConfigView) => readonly Certificate[]>> = {
  talos: (view) => view.talos.accepted,
  kubernetes: (view) => view.kubernetes.accepted,
  etcd: (view) => view.etcd?.accepted ?? [],
  'kubernetes-aggregator': ({ aggregator }) =>
    aggregator ? [...aggregator.besideIssuing, ...aggregator.accepted] : [],
};

/** Reads each target's issuing CA or, on workers, its trusted CAs. `undefined` if the node has none. */
const ISSUING: Readonly<Record<CaTarget, (view: MachineConfigView) => Issuing | undefined>> = {
  talos: (view) => issuing(view.talos),
  kubernetes: (view) => issuing(view.kubernetes),
  etcd: ({ etcd }) =>
    etcd && { certificates: etcd.bundle.filter((each) => !etcd.accepted?.includes(each)), isList: false },
  'kubernetes-aggregator': (view) => (view.aggregator === undefined ? undefined : issuing(view.aggregator)),
};

interface Issuing {
  readonly certificates: readonly Certificate[];
  /** True if the config has no issuing CA, so the certificates are its list of accepted CAs. */
  readonly isList: boolean;
}

function issuing({ issuing: first, besideIssuing, accepted }: CaView): Issuing {
  return first === undefined
    ? { certificates: accepted, isList: true }
    : { certificates: [first, ...besideIssuing], isList: false };
}
