import { isAtLeast, TARGETS, type Target, targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import { secretsInBundle } from '../../../../internal/engine/leaks/held.ts';
import { hasBootstrapSecret } from '../../../../internal/simulator/bootstrap-tokens.ts';
import { type SimMachine, storedObjects, unreadableObjects } from '../../../../internal/simulator/index.ts';
import { prints } from '../../../../internal/simulator/material.ts';
import { BACKUP_KEYS_DOCUMENT } from '../../../../internal/store/backup-keys.ts';
import { RECORD_DOCUMENTS } from '../../../../internal/store/index.ts';
import { isCordonedByUs } from '../../ports/foreign-cordon.ts';
import { BLIND_MS, type Check, isMember, type Scene } from './scene.ts';
import { heldBy, inBundle, isStored } from './secrets.ts';

/**
 * Checks Ichor's final report (Done or aborted). Every node that it does not name as an exception must have been in the
 * reported state within the last few seconds.
 */
export function successTrue(): Check {
  /** When each node last matched the report. The empty name stands for the cluster. */
  const rightAt = new Map<string, number>();
  let wasRight: readonly string[] = [];
  let isJudged = false;
  function look(scene: Scene): (readonly [string, string])[] {
    const findings = findingsOf(scene);
    const isRight = findings.flatMap(([name, why]) => (why === undefined ? name : []));
    for (const name of [...wasRight, ...isRight]) rightAt.set(name, scene.world.clock.monotonic());
    wasRight = isRight;
    return findings.flatMap(([name, why]) => (why === undefined ? [] : [[name, why] as const]));
  }
  return {
    property: 'O3 success is true',
    check(scene) {
      const { status, metadata } = scene.latest;
      if (!isJudged && (isAtLeast(status.stage, 'Dropping') || metadata.deletionTimestamp !== undefined)) look(scene);
      return undefined;
    },
    wrote(scene) {
      if (isJudged || reportOf(scene) === undefined) return undefined;
      isJudged = true;
      const now = scene.world.clock.monotonic();
      return look(scene).find(([name]) => now - (rightAt.get(name) ?? -BLIND_MS) >= BLIND_MS)?.[1];
    },
  };
}

/** Describes how the cluster now contradicts Ichor's final report, or returns `undefined`. */
export function whyUntrue(scene: Scene): string | undefined {
  return reportOf(scene) === undefined ? undefined : findingsOf(scene).find(([, why]) => why !== undefined)?.[1];
}

/** A finished operation leaves no cordon and no record behind, and the store has what later commands need. */
export function endsClean(): Check {
  return {
    property: 'O5 the end is clean',
    end(scene) {
      const { world, store, latest } = scene;
      const report = reportOf(scene);
      if (report === undefined) return undefined;
      const cordoned = world.machines().find((each) => isCordonedByUs(each) && isMember(world, each));
      if (cordoned !== undefined) return `${cordoned.name} is still cordoned`;
      const records = [store.record, ...RECORD_DOCUMENTS.map((name) => store.texts.get(name))];
      if (records.some((text) => text?.includes(latest.metadata.uid))) return 'a record of the operation is left';
      if (store.previous !== undefined) return 'the replaced bundle is left';
      const hasNewIdentity = !store.document.bundle.clusterSecret.equals(scene.before.clusterSecret);
      if (hasNewIdentity && !store.texts.has(BACKUP_KEYS_DOCUMENT)) return 'the key of earlier backups is lost';
      return latest.status.stage === 'Done' ? whyNotReplaced(scene) : undefined;
    },
  };
}

function whyNotReplaced({ store, before, latest }: Scene): string | undefined {
  const leaks = store.texts.get('leaked-secrets.yaml') ?? '';
  for (const target of replacedBy(latest)) {
    const old = inBundle(before, target);
    if (inBundle(store.document.bundle, target) === old) return `the bundle has the old ${target} secret`;
    const isListed = secretsInBundle(before).every(
      (each) => each.target !== target || leaks.includes(each.fingerprint),
    );
    if (latest.spec.rotation?.compromised && !isListed) return `the leaked ${target} secret is not listed`;
  }
  return undefined;
}

/**
 * The secrets that the operation must replace. A user-supplied encryption key is left out, because the user may supply
 * the current key in order to encrypt more resources.
 */
function replacedBy(operation: Scene['latest']): readonly Target[] {
  const isSupplied = operation.spec.keyRotation?.keyFrom !== undefined;
  return targetsOfOperation(operation).filter((target) => target !== 'etcd-encryption' || !isSupplied);
}

/** Ichor's last message, once it has reported Done or has aborted. */
function reportOf({ store, latest }: Scene): string | undefined {
  if (latest.status.stage === 'Done') return latest.status.message;
  if (store.operations.has(latest.metadata.name)) return undefined;
  return store.audit.findLast(({ effect }) => effect === 'abandon')?.message ?? '';
}

/** Lists the cluster (as '') and its nodes, each with what contradicts Ichor's final status message, if anything. */
function findingsOf(scene: Scene): (readonly [string, string | undefined])[] {
  const { world } = scene;
  const named = reportOf(scene)?.split(/[^\w-]+/) ?? [];
  const nodes = world.machines().filter((each) => isMember(world, each) && !named.includes(each.name));
  const { metadata, status } = scene.latest;
  const isAbort = metadata.deletionTimestamp !== undefined && !['Finalizing', 'Done'].includes(status.stage);
  const ofNode = (each: SimMachine): string | undefined =>
    unreadableOn(scene, each) ?? (isAbort ? (unknownOn(scene, each) ?? replacedOn(scene, each)) : oldOn(scene, each));
  return [['', isAbort ? undefined : oldInCluster(scene)], ...nodes.map((each) => [each.name, ofNode(each)] as const)];
}

function unreadableOn({ world }: Scene, machine: SimMachine): string | undefined {
  const [object] = machine.plane?.apiServer.isRunning ? unreadableObjects(world, machine) : [];
  return object && `${machine.name} cannot read ${object.name}, which is stored under ${object.key.name}`;
}

/**
 * Reports a node that, after an abort, accepts a secret that is neither its earlier one nor in the store. The
 * operation's own records do not count, because the abort deletes them.
 */
function unknownOn({ store, before, latest }: Scene, { name, config, persistent }: SimMachine): string | undefined {
  const isOurs = (text: string | undefined): boolean => text?.includes(latest.metadata.uid) === true;
  const texts = new Map([...store.texts].filter(([, text]) => !isOurs(text)));
  const rest = { ...store, texts, record: isOurs(store.record) ? undefined : store.record };
  const target = targetsOfOperation(latest).find((each) =>
    [config, persistent].some((text) =>
      heldBy(text)[each].accepts.some((secret) => secret !== inBundle(before, each) && !isStored(rest, each, secret)),
    ),
  );
  return target && `the operation was aborted, and ${name} accepts a ${target} secret that the store lacks`;
}

/** Reports a node that still uses an old secret although the abort kept the new one in the bundle. */
function replacedOn({ store, before }: Scene, { name, config }: SimMachine): string | undefined {
  const target = TARGETS.find((each) => {
    const old = inBundle(before, each);
    return inBundle(store.document.bundle, each) !== old && heldBy(config)[each].uses === old;
  });
  return target && `the operation was aborted, and ${name} uses the ${target} secret that the bundle has replaced`;
}

function oldOn({ before, latest }: Scene, machine: SimMachine): string | undefined {
  const { name, config, persistent, plane, kubelet, api } = machine;
  const server = plane?.apiServer.isRunning ? plane.apiServer : undefined;
  const loaded: Partial<Record<Target, readonly string[]>> = {
    talos: machine.isUp ? prints(api.accepted) : [],
    kubernetes: kubelet.isRunning ? kubelet.trust : [],
    etcd: [...(plane?.etcd.isRunning ? plane.etcd.pool : []), ...(server?.etcdPool ?? [])],
    'etcd-encryption': server?.storageKeys.map(({ secret }) => secret) ?? [],
    'service-account': server?.tokenKeys ? [server.tokenKeys.issuer, ...server.tokenKeys.accepted] : [],
  };
  const target = replacedBy(latest).find((each) => {
    const held = [heldBy(config)[each], heldBy(persistent)[each]];
    if (each === 'etcd-encryption' && latest.spec.keyRotation?.retainKeys)
      return held.some(({ uses }) => uses === inBundle(before, each));
    return [...held.flatMap(({ accepts }) => accepts), ...(loaded[each] ?? [])].includes(inBundle(before, each));
  });
  return target && `${name} still accepts the old ${target} secret`;
}

function oldInCluster({ world, before, latest }: Scene): string | undefined {
  const isValid: Partial<Record<Target, (old: string) => boolean>> = {
    'bootstrap-token': (old) => hasBootstrapSecret(world, old),
    'kubernetes-aggregator': (old) =>
      prints(world.kubernetes.authentication?.requestheader ?? []).some((each) => each === old),
    'etcd-encryption': (old) =>
      !latest.spec.keyRotation?.retainKeys && storedObjects(world).some(({ key }) => key.secret === old),
  };
  const replaced = replacedBy(latest);
  const target = TARGETS.find((each) => replaced.includes(each) && isValid[each]?.(inBundle(before, each)));
  return target && `the old ${target} secret still works in Kubernetes`;
}
