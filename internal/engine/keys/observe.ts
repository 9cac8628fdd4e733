import { isAtLeast, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { keyStatusOf } from '../../rotation/keys/context.ts';
import type { KeyExport, KeyMachine, KeyObservation, OldTokens } from '../../rotation/keys/observation.ts';
import { currentKeyMaterial } from '../../rotation/keys/restored.ts';
import { routeRequest } from '../../rotation/keys/route.ts';
import { withValidExclusions } from '../../rotation/membership/participation.ts';
import type { MachineObservation, Reading } from '../../rotation/observation.ts';
import { readCurrentEncryption } from '../../store/current-encryption.ts';
import { readKeyRecord, readSuppliedKey } from '../../store/key-record.ts';
import { viaAny } from '../observe/kubernetes.ts';
import { type Memory, nodesWithFiles, type Observed, type ObserveInput } from '../observe/observe.ts';
import { sourceOf } from '../source/bundle.ts';
import { readingOf } from '../unknown.ts';
import { surveyOf } from '../workloads/survey.ts';
import { nodesWithoutPlugin } from './kms-socket.ts';
import { hasOnlyAescbc } from './material.ts';
import { type NodeCache, observeNodeKeys } from './observe-node.ts';
import { withRenewal } from './observe-renewal.ts';
import { readOldTokens } from './observe-tokens.ts';
import { leadsToApiServer } from './own-url.ts';
import { KEY_TOOLS } from './tools.ts';

/** Caches the results of slow reads from each control plane, for one run of the engine. */
const caches = new WeakMap<Memory, Map<string, NodeCache>>();

/** Adds the keys of the control planes and the key rotation record to an observation. */
export async function observeKeys(input: ObserveInput, base: Observed): Promise<Observed> {
  const { ports, session, memory, operation } = input;
  const { store, clock, keyTools: tools = KEY_TOOLS } = ports;
  const status = keyStatusOf(operation);
  const { stage } = operation.status;
  const { bundle } = base.state;
  const record = await readingOf(() => readKeyRecord(store, bundle));
  const withTokenKeys = ((record.known && record.value?.targets) || status.targets).includes('service-account');
  const isRollingOut = stage !== 'Pending' && status.convergedAt === undefined;
  const isOwnUrl = (url: string): boolean => leadsToApiServer(url, base.observation.machines, memory.machines);
  const withKeys = (machine: MachineObservation): Promise<KeyMachine> =>
    observeNodeKeys(
      { session, clock, tools, cache: cacheOf(memory, machine.name), withTokenKeys, isRollingOut, isOwnUrl },
      machine,
    );
  const all = await Promise.all(base.observation.machines.map(withKeys));
  const machines = all.filter(({ role }) => role === 'controlplane');

  const source = isAtLeast(stage, 'Issuing') ? undefined : operation.spec.keyRotation?.keyFrom;
  const supplied =
    source &&
    (await readingOf(async () =>
      keepsKey(operation.spec)
        ? currentKeyMaterial(await readCurrentEncryption(store, bundle))
        : readSuppliedKey(store, source.document),
    ));
  const listTokens = async (): Promise<Reading<OldTokens> | undefined> =>
    withTokenKeys && needsTokens(operation)
      ? await viaAny({ session, ask: machines }, (client) =>
          readOldTokens(client, withValidExclusions(operation, machines), bundle.serviceAccount, {
            now: base.observation.now,
            aheadMs: base.observation.aheadMs,
            requests: session.restarts,
            survey: surveyOf(session),
            planes: machines,
            machines: nodesWithFiles(input),
            next:
              base.state.lost?.strays['service-account'] && record.known
                ? record.value?.keys['service-account']
                : undefined,
          }),
        )
      : undefined;
  const tokens = await withRenewal(input, listTokens, record);
  const spec = operation.spec.keyRotation ?? {};
  const isRetargeted =
    stage === 'Accepting' && record.known && record.value?.encryption?.request !== routeRequest(spec);
  const kms = stage === 'Pending' || isRetargeted ? spec.kms : undefined;
  const withoutKmsPlugin = kms && (await nodesWithoutPlugin(session, machines, kms.endpoint));
  const earlier = operation.status.keyRotation === undefined ? latestHistory(await store.listOperations()) : [];
  const recorded = record.known ? record.value?.keys['etcd-encryption'] : undefined;
  const observation: KeyObservation = {
    ...base.observation,
    ...{ machines: all, record, supplied, tokens, earlier, withoutKmsPlugin },
    policies: stage === 'Pending' ? await store.policies?.() : undefined,
    keyExport: await observeKeyExport(input, recorded),
    bundleSigner: bundle.serviceAccount.fingerprint,
    hasAescbc: recorded === undefined ? hasOnlyAescbc(bundle) : recorded.provider === 'aescbc',
    now: memory.time.now(operation),
  };
  return {
    ...base,
    observation,
    async lookAgain(name) {
      const machine = await base.lookAgain(name);
      return machine && withKeys(machine);
    },
  };
}

/** Reads the exports of the new encryption key, unless it is in use already, or its owner has supplied it. */
async function observeKeyExport(
  { ports: { store }, operation }: ObserveInput,
  recorded: EncryptionKey | undefined,
): Promise<KeyExport | undefined> {
  const { spec, status } = operation;
  if (!store.isInside?.() || isAtLeast(status.stage, 'Issuing') || spec.keyRotation?.keyFrom) return undefined;
  if (spec.rotation?.to !== undefined) {
    if (recorded === undefined) return undefined;
    // An interim rotation generates its key although it names a bundle.
    const source = await readingOf(() => sourceOf(store, operation));
    if (source.known && source.value.secretboxEncryptionSecret?.equals(recorded.secret)) return undefined;
  }
  return store.readKeyExport?.();
}

function cacheOf(memory: Memory, node: string): NodeCache {
  const nodes = caches.get(memory) ?? new Map<string, NodeCache>();
  const cache = nodes.get(node) ?? {};
  caches.set(memory, nodes.set(node, cache));
  return cache;
}

/**
 * Whether to search for tokens of the old service-account key. Listing every pod is costly, so it is done only for the
 * plan, and when old tokens are the last reason to keep the old keys.
 */
function needsTokens({ status: { keyRotation } }: TalosOperation): boolean {
  if (keyRotation === undefined) return true;
  const { step, targets, convergedAt, storageVerifiedAt } = keyRotation;
  return step === 'Promote' && (targets.includes('etcd-encryption') ? storageVerifiedAt : convergedAt) !== undefined;
}

function latestHistory(operations: readonly TalosOperation[]): KeyObservation['earlier'] {
  const histories = operations.map(({ status }) => status.keyRotation?.history ?? []);
  return histories.sort(([a], [b]) => (b?.startedAt ?? '').localeCompare(a?.startedAt ?? ''))[0] ?? [];
}
