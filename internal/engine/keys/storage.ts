import type { KeyStep } from '../../../api/v1alpha1/index.ts';
import { type Census, type CensusGroup, directoriesOf, isUnder } from '../../../pkg/etcd/index.ts';
import { resolveResources } from '../../../pkg/kube/index.ts';
import { type Cipher, cipherLabel, type EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { KMS_UNCHANGED_CHECK } from '../../rotation/keys/kms.ts';
import { ciphersFor, keyedResources, writerFor } from '../../rotation/keys/resources.ts';
import { keysLost, layoutAt, POSITIONS } from '../../rotation/keys/route.ts';
import type { EffectResult } from '../track.ts';
import { dateOf, type KeyActor, nowOf, passed, routeOf, viaAnyServer } from './actor.ts';
import { type TestSecrets, testSecretsOf } from './fixture.ts';
import { objectsToMove, unchangedText } from './kms-objects.ts';
import { type LastScan, rememberScan, standingScan } from './last-scan.ts';
import { onOwnServer } from './own-server.ts';
import { countOf, describeUnreadable, isReadWith, namesOf, prefixOf, type Scan, scan } from './scan.ts';

/** The test Secrets of this rotation. */
export function secretsOf({ context, owner }: KeyActor): TestSecrets {
  return testSecretsOf(context.record?.owner ?? owner);
}

function describe(groups: readonly CensusGroup[]): string | undefined {
  if (groups.length === 0) return undefined;
  const labels = new Set(groups.map(({ provider, keyName }) => cipherLabel({ provider, name: keyName })));
  return `still stored under ${[...labels].join(', ')}: ${namesOf(groups)}`;
}

/**
 * Whether a group of objects may need one of these keys. If no known key decrypts the objects, they may be damaged, so
 * the key name stored with them decides.
 */
function mayNeed(group: CensusGroup, keys: readonly Cipher[]): boolean {
  return group.openedBy === undefined
    ? keys.some(({ provider, name }) => isUnder(group, { provider, keyName: name }))
    : isReadWith(group, keys);
}

/** Names the live objects in etcd that need one of these keys, or returns `undefined` if there is none. */
export async function objectsNeeding(
  actor: KeyActor,
  keys: readonly Cipher[],
  last?: LastScan,
): Promise<string | undefined> {
  if (keys.length === 0) return undefined;
  const { groups } = last ?? (await scan(actor));
  if (groups.length === 0) throw new Error('the etcd snapshot holds no Kubernetes objects');
  return describe(groups.filter((group) => mayNeed(group, keys)));
}

/**
 * Verifies that every API server reads the test Secret and encrypts with the step's key, and that etcd holds no object
 * under an older key. An object whose rewrite was refused passes only if it is already under the step's key. An
 * unreadable object never passes.
 */
export async function verifyStorage(actor: KeyActor, step: KeyStep): Promise<EffectResult> {
  const { context } = actor;
  const { nodes, status } = context;
  const { rewrite } = status;
  const layout = layoutAt(routeOf(actor), step);
  const next = routeOf(actor)[POSITIONS.indexOf(step) + 1] ?? layout;
  const writer = writerFor(layout, 'secrets');
  const last = step === 'RemoveTemporaryName' ? await standingScan(actor, 'after') : undefined;
  const fixture = (await probeServers(actor))
    ? 'each reads the Secret written before the rotation'
    : 'the Secret written before the rotation was deleted and could not be checked';
  const servers = `the API servers on ${nodes.map(({ name }) => name).join(', ')}`;
  const objectsIn = (groups: readonly CensusGroup[]): string =>
    `${countOf(groups.filter((group) => isReadWith(group, [writer])))} live objects under ${cipherLabel(writer)}`;
  if (last !== undefined) {
    const held = `before this step, etcd held ${objectsIn(last.groups)}`;
    return verified(actor, step, [held, `${servers} read each other's writes`, fixture], undefined);
  }
  const { census, marker, kmsKeyID } = await scanProbes(actor, writer);
  const old = await outdated(actor, census, { layout, next, kmsKeyID });
  const unreadable = describeUnreadable(census);
  const hasUnlisted = rewrite?.failed.some(({ kind }) => kind === 'Unreadable') === true;
  const remaining = [
    unreadable ?? (hasUnlisted && 'the API server cannot return every object'),
    describe(old.filter((group) => !census.unreadable.includes(group))),
  ]
    .filter(Boolean)
    .join('; ');
  if (remaining !== '') {
    return {
      found: remaining,
      patch: { rewrite: rewrite && { ...rewrite, remaining }, failures: (status.failures ?? 0) + 1 },
    };
  }
  const lost = keysLost(layout, next).map(cipherLabel);
  const findings = [
    `etcd holds ${objectsIn(census.groups)}${lost.length > 0 ? ` and 0 under ${lost.join(', ')}` : ''}`,
    `${servers} write with ${cipherLabel(writer)}`,
    fixture,
    ...(rewrite !== undefined && rewrite.failed.length > 0 && rewrite.done < rewrite.total
      ? [`${rewrite.total - rewrite.done} objects that refused the rewrite were already under that key`]
      : []),
  ];
  if (step === 'PromoteFinalName') rememberScan(actor, { time: nowOf(actor), groups: census.groups, marker });
  return verified(actor, step, findings, kmsKeyID);
}

function verified(
  actor: KeyActor,
  step: KeyStep,
  findings: readonly string[],
  kmsKeyID: string | undefined,
): EffectResult {
  const { rewrite, storageCheck } = actor.context.status;
  const writer = writerFor(layoutAt(routeOf(actor), step), 'secrets');
  const moved = objectsToMove(storageCheck?.kms, writer, kmsKeyID);
  const { patch, ...result } = passed(actor, `Stored objects after ${step}`, findings.join('; '), {
    storageVerifiedAt: nowOf(actor),
    kmsKeyID,
    ...(rewrite && { rewrite: { ...rewrite, done: Math.min(moved ?? rewrite.total, rewrite.total), failed: [] } }),
    ...{ cleanup: undefined, purgedAt: undefined, unreadable: undefined },
  });
  const evidence = (patch?.evidence ?? []).filter(({ check }) => check !== KMS_UNCHANGED_CHECK);
  const message = `no object was re-encrypted: ${unchangedText(writer)}`;
  if (moved === 0) evidence.push({ check: KMS_UNCHANGED_CHECK, time: dateOf(actor), message });
  return { ...result, patch: { ...patch, evidence } };
}

interface Probed {
  readonly census: Scan;
  readonly marker: LastScan['marker'];
  readonly kmsKeyID: string | undefined;
}

/** Writes a test Secret through each API server, and reads all through each. Returns whether the first one still exists. */
async function probeServers(actor: KeyActor): Promise<boolean> {
  const { session, context } = actor;
  const secrets = secretsOf(actor);
  const probes = context.nodes.map((node) => ({ node, name: secrets.probe(node.name) }));
  for (const { node, name } of probes) {
    await onOwnServer(session, node, async (client) => {
      await secrets.remove(client, name);
      await secrets.create(client, name);
    });
  }
  let hasFixture = true;
  for (const node of context.nodes) {
    await onOwnServer(session, node, async (client) => {
      hasFixture &&= await secrets.read(client, secrets.fixture);
      for (const { name } of probes) await secrets.read(client, name);
    });
  }
  return hasFixture;
}

/** Checks in a snapshot that `writer` encrypted the test Secrets. Finding them shows that it is newer than the rewrite. */
async function scanProbes(actor: KeyActor, writer: Cipher): Promise<Probed> {
  const { context } = actor;
  const secrets = secretsOf(actor);
  const probes = context.nodes.map((node) => ({ node, name: secrets.probe(node.name) }));
  const newest = probes.at(-1)?.name ?? secrets.fixture;
  const version = await viaAnyServer(actor, (client) => secrets.version(client, newest));
  const prefix = prefixOf(context);
  const census = await scan(
    actor,
    probes.map(({ name }) => secrets.etcdKey(name, prefix)),
  );
  const keyIds = probes.map(({ node, name }) => {
    const stored = census.watched[secrets.etcdKey(name, prefix)];
    if (stored !== undefined && isReadWith(stored, [writer])) return stored.kmsKeyId;
    throw new Error(`a Secret written through ${node.name} is not in etcd under ${cipherLabel(writer)}`);
  });
  if (new Set(keyIds).size > 1) throw new Error('the API servers do not all use the same KMS key ID yet');
  return { census, marker: { secrets, name: newest, version }, kmsKeyID: keyIds[0] };
}

interface Expected extends Pick<Probed, 'kmsKeyID'> {
  readonly layout: EncryptionLayout;
  readonly next: EncryptionLayout;
}

/**
 * The groups of objects in etcd that still need re-encrypting. After a rewrite without failures, objects under a key
 * that the next step keeps are left out: they came from elsewhere, as by replication to a Standby.
 */
async function outdated(
  actor: KeyActor,
  { groups }: Census,
  { layout, next, kmsKeyID }: Expected,
): Promise<CensusGroup[]> {
  const resources = await viaAnyServer(actor, (client) => resolveResources(client, keyedResources(layout)));
  const names = new Map(
    resources.flatMap((resource) => directoriesOf(resource).map((directory) => [directory, resource.name])),
  );
  const lost = keysLost(layout, next);
  const isClean = actor.context.status.rewrite?.failed.length === 0;
  return groups.filter((group) => {
    if (mayNeed(group, lost) || (group.provider === 'kms' && group.kmsKeyId !== kmsKeyID)) return true;
    const resource = names.get(group.directory);
    if (resource === undefined) return false;
    const retained = isClean ? ciphersFor(next, resource).filter(({ provider }) => provider !== 'identity') : [];
    return !isReadWith(group, [writerFor(layout, resource), ...retained]);
  });
}
