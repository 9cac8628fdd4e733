import { type BundleDocument, bundleFromParts, openBundle, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { layoutPatch, type MachineConfigView, readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import { issueLeaf, ownTalosProfile } from '../../../pkg/pki/index.ts';
import { addressOfEndpoint, proxyOfContext } from '../../../pkg/talos/index.ts';
import { decodeText } from '../../../pkg/yaml/index.ts';
import { type LoggingPlane, planesLoggingSecrets } from '../../engine/clients/audit-policy.ts';
import { readPublished } from '../../engine/history/published.ts';
import { createSession, listMachines, type MachineRef, type Session } from '../../engine/index.ts';
import { readClusterCopy } from '../../engine/leaks/cluster-copy.ts';
import { readingOf } from '../../engine/unknown.ts';
import type { Recorded } from '../../rotation/history/choice.ts';
import { KeyConflictError } from '../../rotation/keys/adopt.ts';
import { needsPatch } from '../../rotation/keys/route.ts';
import { throughTalosProxy } from '../../store/access.ts';
import { attach } from '../../store/attachments.ts';
import { addChanges } from '../../store/cluster-history.ts';
import { readKubernetesAccess } from '../../store/directory/access-files.ts';
import { createNodeFileSystem } from '../../store/files/file-system.ts';
import { documentsIn, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { LOST_ROTATION_DOCUMENT, type LostRotation, lostRotationText } from '../../store/lost-rotation.ts';
import { holderOf, isRenewed, readClaim } from '../claim.ts';
import { noteIn } from '../claim-note.ts';
import { OperationError } from '../error.ts';
import type { NodeConfig, Survey } from './compare-planes.ts';
import { type LostPosition, lostPosition } from './lost-position.ts';
import type { ImportTarget } from './target.ts';

/** A bundle that was read from nodes in the middle of a rotation. */
export interface LostBundle {
  /** The bundle, with the description of the unfinished rotation and the encryption patch attached. */
  readonly document: BundleDocument;
  readonly lost: LostRotation;
}

/** The control plane that was read first. */
export interface FirstPlane {
  readonly secrets: SecretsBundle;
  readonly view: MachineConfigView;
  readonly address: string;
  readonly config: string;
}

/**
 * Reads every control plane, or the endpoints if no Node is listed, and the cluster's records. If a rotation Lease or a
 * second etcd CA shows an unfinished rotation, it also builds a bundle from all nodes. Errors: `unreachable`, `refused`.
 */
export async function surveyCluster(
  target: ImportTarget,
  first: FirstPlane,
  clock: Clock,
): Promise<Survey & { readonly unfinished?: LostBundle; readonly loggingSecrets: readonly LoggingPlane[] }> {
  const session = await sessionFor(target, first, clock);
  try {
    const endpoints = target.context.endpoints.map(addressOfEndpoint);
    const { machines, incomplete } = await listMachines(session, [], endpoints);
    const listed = machines.filter(({ role }) => role === 'controlplane');
    const ask = listed.length > 0 ? listed : endpoints.map((address) => ({ name: address, address }));
    const claim = listed.length === 0 ? undefined : await readingOf(() => session.anyKube(ask, readClaim));
    const held = claim?.known ? claim.value : undefined;
    // Do not count the accepted CAs of EtcdCAConfig as a sign of a rotation, because the user may have added them.
    const { bundle = [], accepted = [] } = first.view.etcd ?? {};
    const isRotating = held !== undefined || bundle.length - accepted.length > 1;

    const { configs, warnings } = await readConfigs(session, isRotating ? machines : ask);
    if (!claim?.known) {
      const why = claim?.message ?? incomplete ?? 'Kubernetes lists no control plane';
      if (isRotating) throw unreachable(why);
      warnings.unshift(`could not check for an unfinished rotation: ${why}`);
    }
    const planes = configs.filter(({ name, config }) => readMachineConfig(config, name).role === 'controlplane');
    if (isRotating && planes.length === 0) throw unreachable(warnings.join('; '));
    const read = planes.length > 0 ? planes : [{ name: first.address, config: first.config }];
    const answered = ask.filter(({ name }) => planes.some((plane) => plane.name === name));
    const loggingSecrets = await planesLoggingSecrets(session, answered);
    const survey = { ...(await readRecorded(session, ask, warnings)), planes: read, warnings, loggingSecrets };
    const position = isRotating ? positionOf(configs, held, survey) : undefined;
    if (position === undefined || position.lost.targets.length === 0) return survey;
    if (isRenewed(held, clock.now())) warnings.push('a process was running that rotation a moment ago');
    return { ...survey, unfinished: { document: await documentOf(position), lost: position.lost } };
  } finally {
    session.close();
  }
}

async function readRecorded(session: Session, ask: readonly MachineRef[], warnings: string[]): Promise<Recorded> {
  const leaked = await readingOf(() => session.anyKube(ask, readClusterCopy));
  if (leaked.known)
    return { leaked: leaked.value, published: await session.anyKube(ask, readPublished).catch(() => []) };
  warnings.push(`could not read the list of leaked secrets: ${leaked.message}`);
  return { leaked: [], published: [] };
}

async function readConfigs(
  session: Session,
  machines: readonly MachineRef[],
): Promise<{ configs: NodeConfig[]; warnings: string[] }> {
  const read = async (machine: MachineRef): Promise<string> =>
    (await session.talos(machine, (client) => client.configuration('active'))).config.expose();
  const readings = await Promise.all(
    machines.map(async (machine) => ({ name: machine.name, reading: await readingOf(() => read(machine)) })),
  );
  return {
    configs: readings.flatMap(({ name, reading }) => (reading.known ? { name, config: reading.value } : [])),
    warnings: readings.flatMap(({ name, reading }) =>
      reading.known ? [] : `could not read ${name}: ${reading.message}`,
    ),
  };
}

function unreachable(why: string): OperationError {
  return new OperationError(
    'unreachable',
    `the cluster is in the middle of a rotation, and its nodes cannot be read: ${why}`,
    'Try again when the Kubernetes API is available. Nothing was written.',
  );
}

/**
 * Opens a session with the Talos CAs of one control plane. They work for every node, because nodes at neighbouring
 * stages of a rotation trust each other.
 */
async function sessionFor(target: ImportTarget, { secrets, view }: FirstPlane, clock: Clock): Promise<Session> {
  const { connections, context, talosconfigPath, kubeconfigs = [] } = target;
  const cas = [secrets.kubernetes.certificate, ...view.kubernetes.accepted].map(({ fingerprint }) => fingerprint);
  const route = await readKubernetesAccess(createNodeFileSystem(), kubeconfigs, async () => cas);
  const access = async () => ({ ...throughTalosProxy(proxyOfContext(context), talosconfigPath), ...route });
  const endpoints = async (): Promise<string[]> => context.endpoints.map(addressOfEndpoint);
  const session = createSession({ connections, clock, store: { access, endpoints } });
  const trust = [secrets.talos.certificate, ...view.talos.accepted, ...context.trust];
  const issued = await issueLeaf(secrets.talos, ownTalosProfile({ now: clock.now() })).catch(() => undefined);
  session.use([context.credentials, ...(issued ? [issued] : [])].map((credentials) => ({ trust, credentials })));
  return session;
}

function positionOf(
  configs: readonly NodeConfig[],
  held: Awaited<ReturnType<typeof readClaim>>,
  recorded: Recorded,
): LostPosition {
  try {
    const position = lostPosition(configs, held && noteIn(held), recorded);
    const owners = [...new Set([...position.lost.owners, holderOf(held)?.rotation])].filter(
      (each) => each !== undefined,
    );
    return { ...position, lost: { ...position.lost, owners } };
  } catch (error) {
    if (!(error instanceof KeyConflictError)) throw error;
    const advice = 'Give the control planes encryption configs that read the same keys. Nothing was written.';
    throw new OperationError('refused', error.message, advice, error);
  }
}

async function documentOf({ bundle, layout, lost, changes }: LostPosition): Promise<BundleDocument> {
  const path = 'secrets.yaml';
  const attachments = new Map([[LOST_ROTATION_DOCUMENT, lostRotationText(lost)]]);
  // Keep the keys in a patch: objects in etcd may be encrypted with any of them, and the bundle holds only one.
  if (needsPatch(layout)) attachments.set(ENCRYPTION_PATCH_DOCUMENT, layoutPatch(layout));
  await addChanges(documentsIn(attachments), changes);
  const text = decodeText(bundleFromParts(bundle, { path, source: "the secrets in the nodes' configs" }).expose());
  return openBundle(Buffer.from(attach(text, attachments)), { path });
}
