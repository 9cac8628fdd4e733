import { hash } from 'node:crypto';
import { CA_TARGETS, type CaTarget, JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { type BundleReplacements, caOf, joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import {
  type CaView,
  cipherFingerprint,
  type EncryptionLayout,
  isLocalKey,
  MachineConfigError,
  readJoinSecrets,
  readLayout,
  readMachineConfig,
} from '../../../pkg/machineconfig/index.ts';
import { type Certificate, type EncryptionKey, type JoinSecrets, joinFingerprints } from '../../../pkg/pki/index.ts';
import type { HeldSecret } from '../../rotation/leaks.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { Session } from '../session.ts';

/** Caches the secrets of each config by its digest. An entry takes about two kilobytes. */
const known = new Map<string, readonly HeldSecret[]>();
const REMEMBERED = 5_000;

/** Every secret that a machine config uses or trusts. */
export function secretsInConfig(config: string, where: string): readonly HeldSecret[] {
  const digest = hash('sha256', config);
  const held = known.get(digest) ?? partsOf(config, where).flatMap((part) => part());
  if (known.size >= REMEMBERED) known.clear();
  known.set(digest, held);
  return held;
}

/** {@link secretsInConfig} for an observed node. A config that was read before costs no call. */
export async function secretsOnNode(
  session: Pick<Session, 'talos'>,
  machine: MachineObservation,
): Promise<readonly HeldSecret[]> {
  const held = machine.talos.known ? known.get(machine.talos.value.configDigest) : undefined;
  if (held !== undefined) return held;
  const { config } = await session.talos(machine, (client) => client.configuration('active'));
  return secretsInConfig(config.expose(), `the config of ${machine.name}`);
}

/** {@link secretsInConfig} without the parts that Ichor cannot read, and therefore cannot change, such as KMS v1. */
export function readableSecretsIn(config: string, where: string): readonly HeldSecret[] {
  return (
    ifReadable(() => secretsInConfig(config, where)) ??
    (ifReadable(() => partsOf(config, where)) ?? []).flatMap((part) => ifReadable(part) ?? [])
  );
}

function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MachineConfigError) return undefined;
    throw error;
  }
}

function partsOf(config: string, where: string): (() => HeldSecret[])[] {
  const { role, talos, kubernetes, aggregator, etcd, serviceAccount } = readMachineConfig(config, where);
  const signers = serviceAccount === undefined ? [] : [serviceAccount.issuer, ...serviceAccount.accepted];
  return [
    () => [
      ...cas('talos', trustedBy(talos)),
      ...cas('kubernetes', trustedBy(kubernetes)),
      ...cas('etcd', etcd?.bundle ?? []),
      ...cas('kubernetes-aggregator', trustedBy(aggregator)),
    ],
    () => secretsInLayout(role === 'worker' ? [] : readLayout(config, where)),
    () => signers.map((fingerprint) => ({ target: 'service-account', fingerprint })),
    () => joinSecrets(readJoinSecrets(config, where)),
  ];
}

/** The keys in an encryption config. KMS providers are left out: a config does not hold their keys. */
export function secretsInLayout(layout: EncryptionLayout): HeldSecret[] {
  return layout.flatMap(({ ciphers }) =>
    ciphers.filter(isLocalKey).map((key) => ({ ...encryptionKey(key.secret), isReadOnly: key !== ciphers[0] })),
  );
}

/** The nine secrets of a bundle, and its second encryption key if it has one. */
export function secretsInBundle(bundle: SecretsBundle): HeldSecret[] {
  const { fingerprint, asWritten } = bundle.serviceAccount;
  return [
    ...CA_TARGETS.flatMap((target) => cas(target, [caOf(bundle, target).certificate])),
    ...[bundle.secretboxEncryptionSecret, bundle.aescbcEncryptionSecret].flatMap((key) =>
      key ? encryptionKey(key) : [],
    ),
    { target: 'service-account', fingerprint, ...(asWritten && { formerly: asWritten.fingerprint }) },
    ...joinSecrets(joinSecretsOf(bundle)),
  ];
}

/** The new secrets of a rotation. */
export function secretsInReplacements(next: BundleReplacements): HeldSecret[] {
  const { 'etcd-encryption': key, 'service-account': signer } = next;
  return [
    ...CA_TARGETS.flatMap((target) => cas(target, [next[target]?.certificate])),
    ...(key ? [encryptionKey(key.secret)] : []),
    ...(signer ? [{ target: 'service-account', fingerprint: signer.fingerprint } as const] : []),
    ...joinSecrets(next.join ?? {}),
  ];
}

/** An encryption key. Its provider and name do not matter. */
export function encryptionKey(secret: EncryptionKey['secret']): HeldSecret {
  return { target: 'etcd-encryption', fingerprint: cipherFingerprint({ provider: 'secretbox', name: '', secret }) };
}

function trustedBy(ca: CaView | undefined): (Certificate | undefined)[] {
  return ca === undefined ? [] : [ca.issuing, ...ca.besideIssuing, ...ca.accepted];
}

function cas(target: CaTarget, certificates: readonly (Certificate | undefined)[]): HeldSecret[] {
  return certificates.flatMap((each) =>
    each ? { target, fingerprint: each.publicKeyFingerprint, certificate: each.fingerprint } : [],
  );
}

function joinSecrets(secrets: JoinSecrets): HeldSecret[] {
  const fingerprints = joinFingerprints(secrets);
  return JOIN_TARGETS.flatMap((target) => {
    const fingerprint = fingerprints[target];
    return fingerprint === undefined ? [] : { target, fingerprint };
  });
}
