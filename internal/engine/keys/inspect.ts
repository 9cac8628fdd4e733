import type { Clock } from '../../../pkg/clock/index.ts';
import { type Census, directoriesOf } from '../../../pkg/etcd/index.ts';
import {
  coversResource,
  type RewriteProgress,
  resolveResources,
  rewriteSlice,
  type StoredResource,
} from '../../../pkg/kube/index.ts';
import { readAdmitters } from '../../../pkg/kube/stored/admission-rules.ts';
import { mayChange } from '../../../pkg/kube/stored/rewrite-target.ts';
import { isLeader } from '../../rotation/context.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { compactionSecondsOf } from '../../rotation/keys/cleanup.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import { keyedResources, writerFor } from '../../rotation/keys/resources.ts';
import { causesOf } from '../../rotation/keys/rewritten.ts';
import { compactionMinutes, forecastRoom, membersOf } from '../../rotation/keys/room.ts';
import { finalLayout, keysLost, layoutAt, POSITIONS, type Route } from '../../rotation/keys/route.ts';
import type { Load, StorageFindings } from '../../rotation/keys/storage-work.ts';
import { isServing } from '../../rotation/restart.ts';
import { type LoggingPlane, planesLoggingSecrets } from '../clients/audit-policy.ts';
import type { EffectResult } from '../track.ts';
import { type KeyActor, nowOf, routeOf, viaAnyServer } from './actor.ts';
import { type EtcdDialer, openEtcd } from './etcd-port.ts';
import { countKmsObjects, hasNothingToMove, unchangedText } from './kms-objects.ts';
import { failedOf } from './rewrite.ts';
import { countOf, describeUnreadable, isReadWith, namesOf, prefixOf, scan } from './scan.ts';
import { secretsOf } from './storage.ts';

export type { StorageFindings };

/** What is needed to inspect etcd and its objects. */
export interface Inspector extends EtcdDialer {
  readonly ports: EtcdDialer['ports'] & { readonly clock: Clock };
}

/** How long the dry run of the rewrite may take. */
const DRY_RUN_MS = 30_000;

/** How long the plan's findings replace the check at the start. It leaves time for the prompt and a backup. */
const PLAN_VALID_MS = 600_000;

/**
 * Checks that the objects in etcd can be re-encrypted, with one scan and a server-side dry run. Changes nothing.
 *
 * @param probe the etcd key of an object that the scan must find.
 */
export async function inspectStorage(inspector: Inspector, route: Route, probe?: string): Promise<StorageFindings> {
  const { session, context, ports } = inspector;
  const prefix = prefixOf(context);
  const accepted = ciphersOf(layoutAt(route, 'Add'));
  const startedAt = ports.clock.monotonic();
  const census = await scan(inspector, probe === undefined ? [] : [probe], accepted);
  const scanned = { at: ports.clock.now(), scanMs: ports.clock.monotonic() - startedAt };
  const isFound =
    probe === undefined ? census.groups.some(({ directory }) => directory !== '') : probe in census.watched;
  if (!isFound) {
    const message = `the API servers' objects are not in etcd under ${prefix}, which is their --etcd-prefix`;
    return { problem: { reason: 'StorageUnsupported', message }, warnings: [] };
  }
  // Ignore objects encrypted with a key that this rotation adds. A Standby may already have received such objects.
  const unreadable = describeUnreadable({
    unreadable: census.unreadable.filter((each) => !isReadWith(each, accepted)),
  });
  if (unreadable !== undefined) return { problem: { reason: 'ObjectUnreadable', message: unreadable }, warnings: [] };

  const patterns = keyedResources(finalLayout(route));
  // Prefer API servers that are serving. One that went back to an earlier config cannot decrypt the objects.
  const serving = context.nodes.filter(isServing);
  const logging = await planesLoggingRewrite(session, context, route);
  ports.onActivity?.({ doing: 'trying the rewrite in a dry run' });
  const { resources, mutators, rehearsal } = await session.anyKube(
    serving.length > 0 ? serving : context.nodes,
    async (client) => ({
      resources: await resolveResources(client, patterns),
      mutators: await readAdmitters(client, 'mutating', {}),
      rehearsal:
        logging.length > 0
          ? undefined
          : await rewriteSlice(client, {
              ...{ resources: patterns, clock: ports.clock, dryRun: true, budgetMs: DRY_RUN_MS },
              maxPerSecond: context.spec.rewrite?.perSecond,
            }),
    }),
  );
  const unlisted = (rehearsal ? failedOf(rehearsal) : []).filter(({ kind }) => kind === 'Unreadable');
  if (unlisted.length > 0 && census.unreadable.length === 0)
    return { problem: { reason: 'ObjectUnreadable', message: causesOf(unlisted).join('; ') }, warnings: [] };

  const directories = new Set(resources.flatMap(directoriesOf));
  const load = loadOf(census, resources);
  const compared = resources.filter((each) => mayChange({ name: each.name, mutators: mutators(each) }));
  const {
    refusal,
    warnings,
    blocking = [],
  } = await inspectRoom(inspector, {
    objectBytes: load.bytes,
    rewrites: route.length === POSITIONS.length ? 2 : 1,
  });
  const kms = countKmsObjects(census, layoutAt(route, 'Before'), resources);
  const writer = writerFor(finalLayout(route), 'secrets');
  const unserved = unservedObjects(census, route, directories);
  const unwritable = rehearsal ? unwritableObjects(rehearsal) : [];
  return {
    ...(kms && { kms }),
    ...(refusal !== undefined && { problem: { reason: 'EtcdSpaceLow', message: refusal } }),
    warnings: [
      ...(hasNothingToMove(kms, writer, context) ? [`Nothing will be re-encrypted: ${unchangedText(writer)}.`] : []),
      ...unmatchedResources(context, resources),
      ...unserved,
      ...unwritable,
      ...(rehearsal ? uncheckedObjects(rehearsal) : [loggingWarning(logging)]),
      ...warnings,
    ],
    blocking: [...unserved, ...unwritable, ...blocking],
    measured: { ...scanned, ...sizesOf(context), load, compared: loadOf(census, compared) },
  };
}

/** The control planes whose audit log may get the content of Secrets from the rewrite along this route. */
export async function planesLoggingRewrite(
  session: Inspector['session'],
  { nodes }: KeyContext,
  route: Route,
): Promise<LoggingPlane[]> {
  const patterns = keyedResources(finalLayout(route));
  const hasSecrets = patterns.some((pattern) => coversResource(pattern, { group: '', plural: 'secrets' }));
  return hasSecrets ? planesLoggingSecrets(session, nodes, ['get', 'list', 'update', 'patch']) : [];
}

function loadOf({ groups, bytes }: Census, resources: readonly StoredResource[]): Load {
  const directories = new Set(resources.flatMap(directoriesOf));
  return {
    objects: countOf(groups.filter(({ directory }) => directories.has(directory))),
    bytes: [...directories].reduce((sum, directory) => sum + (bytes.get(directory) ?? 0), 0),
  };
}

function sizesOf({ nodes }: KeyContext): { readonly databaseBytes: number; readonly inUseBytes: number } {
  const database = nodes.find(isLeader)?.keys.value.database;
  const { bytes = 0, inUseBytes = 0 } = database?.known ? database.value : {};
  return { databaseBytes: bytes, inUseBytes };
}

async function inspectRoom(
  inspector: Inspector,
  load: { readonly objectBytes: number; readonly rewrites: number },
): Promise<Pick<StorageFindings, 'warnings' | 'blocking'> & { readonly refusal: string | undefined }> {
  const { nodes, spec } = inspector.context;
  const compactionSeconds = compactionSecondsOf(nodes);
  const canPause = spec.rewrite?.backend !== 'StorageVersionMigration';
  const forecast = (hasRoute: boolean): ReturnType<typeof forecastRoom> =>
    forecastRoom(membersOf(nodes), { ...load, hasRoute, compactionSeconds, canPause });
  // Try etcd's client port only for a history purge or a warning about space, because a firewalled port costs a
  // timeout.
  const isPurging = spec.purgeHistory === true;
  const noRoute = isPurging || forecast(true).warning !== undefined ? await whyNoRoute(inspector) : undefined;
  const { refusal, warning } = forecast(noRoute === undefined);
  const warnings = warning === undefined ? [] : [warning];
  if (!isPurging || noRoute === undefined) return { refusal, warnings };
  const wait =
    compactionSeconds === 0
      ? 'The purge will be blocked until you compact etcd, because --etcd-compaction-interval is 0'
      : `The purge will wait up to ${compactionMinutes(compactionSeconds)} minutes for the API servers to compact etcd`;
  const purge = `${wait}. Ichor cannot do it: ${noRoute}.`;
  return { refusal, warnings: [...warnings, purge], blocking: compactionSeconds === 0 ? [purge] : [] };
}

async function whyNoRoute(inspector: Inspector): Promise<string | undefined> {
  const opened = await openEtcd(inspector);
  if (typeof opened === 'string') return opened;
  opened[Symbol.dispose]();
  return undefined;
}

/**
 * Returns a message for each entry of `spec.resources` that matches no stored resource. Kubernetes accepts a name
 * without its group, a singular or a typing error, and then encrypts nothing for it.
 */
function unmatchedResources({ spec }: KeyContext, resources: readonly StoredResource[]): string[] {
  return (spec.resources ?? [])
    .filter((pattern) => !resources.some((resource) => coversResource(pattern, resource)))
    .map(
      (pattern) =>
        `${pattern} matches no resource that the cluster stores, so nothing is encrypted for it now. Use the plural and its API group, as in deployments.apps.`,
    );
}

function unservedObjects({ groups }: Census, route: Route, served: ReadonlySet<string>): string[] {
  const lost = keysLost(layoutAt(route, 'Before'), finalLayout(route));
  const unserved = groups.filter((group) => !served.has(group.directory) && isReadWith(group, lost));
  if (unserved.length === 0) return [];
  return [
    `No API serves these objects, so Ichor cannot rewrite them, and they will block the removal of the old key: ${namesOf(unserved)}.`,
  ];
}

function loggingWarning(planes: readonly LoggingPlane[]): string {
  return `The rewrite may copy every Secret, unencrypted, into the audit log of ${planes.map(({ name }) => name).join(', ')}, so Ichor skipped its trial. Make sure that the audit policy logs Secrets at the level Metadata.`;
}

function unwritableObjects(rehearsal: RewriteProgress): string[] {
  const { failed } = rehearsal;
  if (failed === 0) return [];
  const causes = causesOf(failedOf(rehearsal), 10).join('; ');
  return [
    `${failed === 1 ? '1 object' : `${failed} objects`} cannot be rewritten unchanged. Unless you fix that, the rotation will be blocked in Rewriting, with both keys in place. ${causes}`,
  ];
}

function uncheckedObjects({ done, rewritten, failed, total }: RewriteProgress): string[] {
  if (done) return [];
  return [`A dry run checked only ${rewritten + failed} of about ${total} objects in ${DRY_RUN_MS / 1_000} seconds.`];
}

/**
 * Checks that every object in etcd is readable and that there is room to rewrite them. It first creates a test Secret:
 * finding that shows that the scan reads the etcd that the API servers write to.
 */
export async function checkStorage(actor: KeyActor): Promise<EffectResult> {
  const secrets = secretsOf(actor);
  await viaAnyServer(actor, (client) => secrets.create(client, secrets.fixture));
  const probe = secrets.etcdKey(secrets.fixture, prefixOf(actor.context));
  const { generation } = actor.context.observation.operation.metadata;
  const { planned, clock } = actor.ports;
  const isFresh =
    planned?.measured !== undefined && generation === 1 && clock.now() - planned.measured.at < PLAN_VALID_MS;
  const { problem, warnings, kms } = isFresh ? planned : await inspectStorage(actor, routeOf(actor), probe);
  return {
    found:
      problem?.message ??
      ['Every object in etcd is readable, and there is room to rewrite them.', ...warnings].join(' '),
    patch: { storageCheck: { time: nowOf(actor), generation, ...(kms && { kms }), ...(problem && { problem }) } },
  };
}
