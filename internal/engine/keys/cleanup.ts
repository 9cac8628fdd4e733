import { countEntries, directoriesOf, findRemnants, readHistory } from '../../../pkg/etcd/index.ts';
import { resolveResources } from '../../../pkg/kube/index.ts';
import { cipherFingerprint, cipherLabel } from '../../../pkg/machineconfig/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { type Cleanup, disturbed } from '../../rotation/keys/cleanup.ts';
import { PURGE_CHECK } from '../../rotation/keys/purged.ts';
import { keyedResources, writerFor } from '../../rotation/keys/resources.ts';
import { finalLayout, keysLost, layoutAt } from '../../rotation/keys/route.ts';
import { someNames } from '../../rotation/names.ts';
import { machineOf } from '../act/actor.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import type { EffectResult } from '../track.ts';
import { type KeyActor, nowOf, passed, routeOf, viaAnyServer } from './actor.ts';
import { openEtcd } from './etcd-port.ts';
import { countOf, isReadWith, knownKeys, prefixOf, withSnapshot } from './scan.ts';

/** The timeout for defragmenting an etcd member. That copies the whole database, which may be 8 GiB on a slow disk. */
const DEFRAGMENT_DEADLINE_MS = 900_000;

function cleanupOf({ context }: KeyActor): Cleanup {
  if (context.status.cleanup === undefined) throw new EffectRefusedError('no cleanup of etcd is in progress');
  return context.status.cleanup;
}

/** Compacts etcd. If its client port is unreachable, checks instead whether the API servers have compacted it. */
export async function compactEtcd(actor: KeyActor): Promise<EffectResult> {
  const cleanup = cleanupOf(actor);
  const opened = await openEtcd(actor);
  if (typeof opened !== 'string') {
    using etcd = opened;
    await etcd.compact();
    return { found: 'compacted etcd', patch: { cleanup: { ...cleanup, compactedAt: nowOf(actor) } } };
  }
  const count = await countOldRevisions(actor);
  const checkedAt = nowOf(actor);
  return {
    found: `etcd holds ${count} old revisions from before the rewrite; ${opened}`,
    patch: { cleanup: { ...cleanup, checkedAt, noRoute: opened, ...(count === 0 && { compactedAt: checkedAt }) } },
  };
}

/** Superseded revisions of encrypted resources that are not under the current write key. */
async function countOldRevisions(actor: KeyActor): Promise<number> {
  const { context } = actor;
  const layout = layoutAt(routeOf(actor), context.step);
  const directories = await encryptedDirectories(actor);
  const options = { keys: await knownKeys(actor), prefix: prefixOf(context) };
  const { groups } = await withSnapshot(actor, (chunks) => countEntries(readHistory(chunks), options));
  const { kmsKeyID } = context.status;
  return countOf(
    groups.filter((group) => {
      const resource = directories.get(group.directory);
      if (resource === undefined)
        return group.directory !== '' && !isReadWith(group, [{ provider: 'identity', name: '' }, ...ciphersOf(layout)]);
      return !isReadWith(group, [writerFor(layout, resource)]) || (group.kmsKeyId ?? kmsKeyID) !== kmsKeyID;
    }),
  );
}

/** The resources that the new key encrypts, by their directory in etcd. */
async function encryptedDirectories(actor: KeyActor): Promise<Map<string, string>> {
  const layout = finalLayout(routeOf(actor));
  const resources = await viaAnyServer(actor, (client) => resolveResources(client, keyedResources(layout)));
  return new Map(
    resources
      .filter(({ name }) => writerFor(layout, name).provider !== 'identity')
      .flatMap((resource) => directoriesOf(resource).map((directory) => [directory, resource.name])),
  );
}

/** Rebuilds one member's database file without its free pages. */
export async function defragmentEtcd(actor: KeyActor, name: string): Promise<EffectResult> {
  await actor.session.talos(machineOf(actor, name), ({ etcd }) =>
    etcd.defragment({ deadlineMs: DEFRAGMENT_DEADLINE_MS }),
  );
  return { patch: { applied: disturbed(actor.context, name, nowOf(actor)) } };
}

/** Tries every key that the cluster no longer uses on every byte of a new snapshot of each member. */
export async function verifyPurge(actor: KeyActor): Promise<EffectResult> {
  const route = routeOf(actor);
  const final = finalLayout(route);
  const inUse = ciphersOf(final).map(cipherFingerprint);
  const keys = (await knownKeys(actor)).filter((key) => !inUse.includes(cipherFingerprint(key)));
  const plugins = keysLost(layoutAt(route, 'Before'), final).filter(({ provider }) => provider === 'kms');
  const options = {
    prefix: prefixOf(actor.context),
    keys,
    providers: plugins.map(({ provider, name }) => ({ provider, keyName: name })),
    encrypted: new Set((await encryptedDirectories(actor)).keys()),
  };
  const examined: string[] = [];
  for (const node of actor.context.nodes) {
    const found = await withSnapshot(actor, (chunks) => findRemnants(chunks, options), node);
    if (found.examined === 0)
      throw new Error(`the etcd snapshot of ${node.name} holds nothing under ${options.prefix}`);
    if (found.count > 0) {
      const remaining = `a snapshot of ${node.name} holds ${found.count} values that are unencrypted or under an old key, such as ${someNames(found.examples, 3)}`;
      return { found: remaining, patch: { cleanup: { ...cleanupOf(actor), checkedAt: nowOf(actor), remaining } } };
    }
    examined.push(`${node.name} (${found.examined} values)`);
  }
  const old = [
    ...new Set([...keys, ...plugins].map((key) => `${cipherLabel(key)} (${shortFingerprint(cipherFingerprint(key))})`)),
  ];
  const findings = [
    `after compaction and defragmentation, every page of a new snapshot of ${examined.join(', ')} was searched`,
    old.length > 0 && `0 values open with ${someNames(old, 5)}`,
    `0 values of ${keyedResources(final).join(', ')} are unencrypted`,
  ];
  return passed(actor, PURGE_CHECK, findings.filter(Boolean).join('; '), {
    purgedAt: nowOf(actor),
    cleanup: undefined,
  });
}
