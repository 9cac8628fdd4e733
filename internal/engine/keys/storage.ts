import type { KeyStep } from '../../../api/v1alpha1/index.ts';
import {
  type Census,
  type CensusGroup,
  directoriesOf,
  isUnder,
  type StoredKey,
  takeCensus,
} from '../../../pkg/etcd/index.ts';
import { resolveResources } from '../../../pkg/kube/index.ts';
import { type Cipher, cipherLabel, type EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { ciphersFor, keyedResources, writerFor } from '../../rotation/keys/resources.ts';
import { keysLost, layoutAt, POSITIONS } from '../../rotation/keys/route.ts';
import { someNames } from '../../rotation/names.ts';
import type { EffectResult } from '../track.ts';
import { type KeyActor, nowOf, passed, routeOf, viaAnyServer } from './actor.ts';
import { type TestSecrets, testSecretsOf } from './fixture.ts';
import { onOwnServer } from './own-server.ts';

/** Enough for etcd's largest supported database over a slow link. */
const SNAPSHOT_DEADLINE_MS = 1_800_000;

/** The test Secrets of this rotation. */
export function secretsOf({ context, owner }: KeyActor): TestSecrets {
  return testSecretsOf(context.record?.owner ?? owner);
}

/** Counts objects by key in a snapshot, which needs no access to etcd's own port. The leader has every committed write. */
function scan({ session, context }: KeyActor, watch: readonly string[] = []): Promise<Census> {
  const leader = context.nodes.find(
    ({ talos: { value } }) => value.etcd?.known && value.etcd.value.leaderId === value.etcd.value.memberId,
  );
  if (leader === undefined) throw new Error('cannot read etcd: no control plane is its leader');
  return session.talos(leader, (client) =>
    takeCensus({ snapshot: () => client.etcd.snapshot({ deadlineMs: SNAPSHOT_DEADLINE_MS }), watch }),
  );
}

function isUnderAny(stored: StoredKey, ciphers: readonly Cipher[]): boolean {
  return ciphers.some(({ provider, name }) => isUnder(stored, { provider, keyName: name }));
}

function countOf(groups: readonly CensusGroup[]): number {
  return groups.reduce((sum, { count }) => sum + count, 0);
}

function describe(groups: readonly CensusGroup[]): string | undefined {
  if (groups.length === 0) return undefined;
  const labels = new Set(groups.map(({ provider, keyName }) => cipherLabel({ provider, name: keyName })));
  return `still stored under ${[...labels].join(', ')}: ${someNames(
    groups.flatMap(({ examples }) => examples),
    5,
    countOf(groups),
  )}`;
}

/** Names the live objects in etcd that need one of these keys, or returns `undefined` if there is none. */
export async function objectsNeeding(actor: KeyActor, keys: readonly Cipher[]): Promise<string | undefined> {
  if (keys.length === 0) return undefined;
  const { groups } = await scan(actor);
  if (groups.length === 0) throw new Error('the etcd snapshot holds no Kubernetes objects');
  return describe(groups.filter((group) => isUnderAny(group, keys)));
}

/** Verifies that every API server reads the fixture and writes with the step's key, and that etcd holds nothing older. */
export async function verifyStorage(actor: KeyActor, step: KeyStep): Promise<EffectResult> {
  const { nodes, status } = actor.context;
  const layout = layoutAt(routeOf(actor), step);
  const next = routeOf(actor)[POSITIONS.indexOf(step) + 1] ?? layout;
  const writer = writerFor(layout, 'secrets');
  const { census, hasFixture, kmsKeyID } = await probeServers(actor, writer);
  const remaining = describe(await outdated(actor, census, { layout, next, kmsKeyID }));
  if (remaining !== undefined) {
    return {
      found: remaining,
      patch: { rewrite: status.rewrite && { ...status.rewrite, remaining }, failures: (status.failures ?? 0) + 1 },
    };
  }
  const lost = keysLost(layout, next).map(cipherLabel);
  const findings = [
    `etcd holds ${countOf(census.groups.filter((group) => isUnderAny(group, [writer])))} objects under ${cipherLabel(writer)}${lost.length > 0 ? ` and 0 under ${lost.join(', ')}` : ''}`,
    `the API servers on ${nodes.map(({ name }) => name).join(', ')} write with ${cipherLabel(writer)}`,
    hasFixture
      ? 'each reads the Secret written before the rotation'
      : 'the Secret written before the rotation was deleted and could not be checked',
  ];
  return passed(actor, `Stored objects after ${step}`, findings.join('; '), {
    storageVerifiedAt: nowOf(actor),
    kmsKeyID,
  });
}

interface Probed {
  readonly census: Census;
  readonly hasFixture: boolean;
  readonly kmsKeyID: string | undefined;
}

/** Finding the probes in the snapshot also shows that it is newer than the rewrite. */
async function probeServers(actor: KeyActor, writer: Cipher): Promise<Probed> {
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
  const census = await scan(
    actor,
    probes.map(({ name }) => secrets.etcdKey(name)),
  );
  const keyIds = probes.map(({ node, name }) => {
    const stored: (StoredKey & { kmsKeyId?: string }) | undefined = census.watched[secrets.etcdKey(name)];
    if (stored !== undefined && isUnderAny(stored, [writer])) return stored.kmsKeyId;
    throw new Error(`a Secret written through ${node.name} is not in etcd under ${cipherLabel(writer)}`);
  });
  if (new Set(keyIds).size > 1) throw new Error('the API servers do not all use the same KMS key ID yet');
  return { census, hasFixture, kmsKeyID: keyIds[0] };
}

interface Expected extends Pick<Probed, 'kmsKeyID'> {
  readonly layout: EncryptionLayout;
  readonly next: EncryptionLayout;
}

/** After a rewrite without failures, an object under a retained key came from elsewhere, as on a standby, and may stay. */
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
    if (isUnderAny(group, lost) || (group.provider === 'kms' && group.kmsKeyId !== kmsKeyID)) return true;
    const resource = names.get(group.directory);
    if (resource === undefined) return false;
    const retained = isClean ? ciphersFor(next, resource).filter(({ provider }) => provider !== 'identity') : [];
    return !isUnderAny(group, [writerFor(layout, resource), ...retained]);
  });
}
