import type { Assessment, Target } from '../../../api/v1alpha1/index.ts';
import { CA_TARGETS, JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import { type Exposure, readExposure } from '../../engine/leaks/exposure.ts';
import { secretsInReplacements } from '../../engine/leaks/held.ts';
import { type SecretDriftReport, secretDrift } from '../../engine/observe/secret-drift.ts';
import { isKnown } from '../../rotation/context.ts';
import type { Observation } from '../../rotation/observation.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { objectionText } from '../../rotation/repair/objections.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { JOIN_RECORD_DOCUMENT, KEY_RECORD_DOCUMENT } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { readKeptOptions, readPartialRotation } from '../../store/source-bundle.ts';
import type { ClusterView } from '../cluster-view.ts';
import { draftOperation, operationUnderWay } from '../operations.ts';
import { withApprovals } from '../recovery/approval.ts';
import { type ConfigPorts, inspectDrift, REPAIR } from '../recovery/inspect.ts';
import { assess } from './assess.ts';
import { driftOf } from './drift.ts';
import type { Compared, Stored } from './facts.ts';
import { approvedSinceRotation, leftOutOf } from './left-out.ts';
import { observeNodes } from './observe-nodes.ts';
import { isUntrusted, readOutdated } from './outdated.ts';

/** An assessment, with the readings behind it. */
export interface Assessed {
  readonly assessment: Assessment;
  readonly stored: Stored;
  readonly compared: Compared;
  /** Every node, whatever the operation in progress concerns. */
  readonly observation: Observation;
  readonly secrets: SecretDriftReport;
  readonly exposure: Exposure;
}

/** Reads the store and all the nodes, and assesses them. Changes nothing. `view` must be one of the same store. */
export async function assessCluster(ports: ConfigPorts, view: ClusterView): Promise<Assessed> {
  const first = await assessOnce(ports, view);
  if (first.stored.underWay !== undefined || first.assessment.findings.length === 0) return first;
  // The changes of an operation that started during the reading would show as drift.
  return (await operationUnderWay(ports.store)) === undefined ? first : assessOnce(ports, view);
}

async function assessOnce(ports: ConfigPorts, view: ClusterView): Promise<Assessed> {
  const { store, clock } = ports;
  const stored = await readStored(store);
  const isIdle = !stored.underWay && !stored.lost && stored.stranded.length === 0;
  const report = isIdle ? await inspectDrift(ports, view) : undefined;
  const seen = report?.first ?? (await observeNodes(view, clock.now()));
  // Without a list of Nodes, a repair reads the endpoints in their place.
  const observation = seen.machinesIncomplete && report ? { ...seen, machines: seen.machines.filter(isListed) } : seen;
  const secrets = await secretDrift(store, view.session, seen.machines);
  const exposure = await readExposure(store, view.session, seen.machines);
  const planes = seen.machines.filter(isKnown).filter(({ role }) => role === 'controlplane');
  const { machines, unconfirmed = [] } = report?.observation ?? seen;
  const isRead = (name: string): boolean => machines.some((each) => each.name === name && isKnown(each));
  const drifted = report ? repairOf(report).secrets : secrets.drift;
  const operations = await store.listOperations();
  // A store that no control plane accepts gets no list of Nodes either.
  const answering = machines.length > 0 ? machines : (await view.observe(draftOperation(REPAIR, clock.now()))).machines;
  const order = await readOutdated(store, view.session, answering, { drift: drifted });
  const compared: Compared = {
    outdated: order.targets,
    unordered: order.unordered,
    revived: order.revived.filter((target) => !exposure.exposed.some((each) => each.target === target)),
    exposed: exposure.exposed,
    drift: report?.drift ?? [...driftOf(seen), ...secrets.drift],
    objection: report && objectionTo(report.observation),
    rebootRequired: report?.rebootRequired ?? [],
    unconfirmed: report ? unconfirmed : [],
    unread: observation.machines.map(({ name }) => name).filter((name) => !isRead(name) || secrets.unread.has(name)),
    untrusted: machines.filter(isUntrusted).map(({ name }) => name),
    onRetiredCa: report?.onRetiredCa ?? [],
    // An operation restarts API servers and reboots nodes, and reports those that do not come back.
    notReady: stored.underWay ? [] : observation.machines.filter(isKnown).flatMap(unreadiness),
    controlPlanes: machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name),
    workers: machines.filter(({ role }) => role === 'worker').map(({ name }) => name),
    incomplete: seen.machinesIncomplete,
    leftOut: leftOutOf(operations, observation.machines),
    hasKeyOverlap: planes.every(({ talos }) => talosHas(talos.value.version, 'kubernetesDocuments')),
  };
  const back = approvedSinceRotation(operations);
  // An excluded Node that has since been deleted would be refused by name.
  const excludeNodes = stored.kept?.excludeNodes?.filter(
    (name) => seen.machines.some((each) => each.name === name) && !(back.includes(name) && isRead(name)),
  );
  const assessment = assess({ ...stored, kept: { ...stored.kept, excludeNodes } }, compared);
  return { assessment, stored, compared, observation, secrets, exposure };
}

/** What `config apply` would object to. It skips the workers that need approval. */
function objectionTo(observation: Observation): string | undefined {
  const { spec } = withApprovals(observation, [], undefined);
  return objectionText(contextOf({ ...observation, operation: { ...observation.operation, spec } }));
}

function unreadiness({ name, node, apiServer }: Observation['machines'][number]): Compared['notReady'] {
  const isApiServer = apiServer?.known === true && !apiServer.value.ready;
  return isApiServer || (node.known && !node.value?.ready) ? [{ name, isApiServer }] : [];
}

function isListed({ name, address }: Observation['machines'][number]): boolean {
  return name !== address;
}

async function readStored(store: ClusterStore): Promise<Stored> {
  const underWay = await operationUnderWay(store);
  const { bundle, lost } = await store.readState();
  return {
    directory: store.directory,
    underWay,
    stranded: underWay === undefined ? await readRecords(store) : [],
    lost,
    partial: await readPartialRotation(store, bundle),
    kept: await readKeptOptions(store, bundle),
  };
}

/** A damaged record has no targets. */
async function readRecords(store: ClusterStore): Promise<Stored['stranded']> {
  const { bundle, record } = await store.readState();
  const documents = await store.listDocuments();
  const keys = await readKeyRecord(store, bundle).catch(() => undefined);
  const join = await readJoinRecord(store, bundle).catch(() => undefined);
  const held = secretsInReplacements({ ...record?.targets, join: join?.new ?? {} }).map(({ target }) => target);
  const among = (targets: readonly Target[]): Target[] => targets.filter((target) => held.includes(target));
  return [
    { name: 'rotation.yaml', targets: among(CA_TARGETS) },
    { name: JOIN_RECORD_DOCUMENT, targets: among(JOIN_TARGETS) },
    { name: KEY_RECORD_DOCUMENT, targets: keys?.targets ?? [] },
  ].filter(({ name }) => (name === 'rotation.yaml' ? record !== undefined : documents.includes(name)));
}
