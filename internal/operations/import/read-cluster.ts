import {
  type BundleDocument,
  BundleError,
  bundleFromParts,
  bundlePartsOf,
  CA_TARGETS,
  caOf,
  type SecretsBundle,
} from '../../../pkg/bundle/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { cipherFingerprint, isOmniEndpoint, readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import { issueLeaf, isWithheld, ownTalosProfile } from '../../../pkg/pki/index.ts';
import { addressOfEndpoint, proxyOfContext } from '../../../pkg/talos/index.ts';
import type { LoggingPlane } from '../../engine/clients/audit-policy.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { readValues } from '../../store/changes.ts';
import { readHistory } from '../../store/cluster-history.ts';
import { documentsIn } from '../../store/documents.ts';
import type { LostRotation } from '../../store/lost-rotation.ts';
import { readExport } from '../../store/read-export.ts';
import { readCurrentKeys, readRetiredKeys } from '../../store/retired-keys.ts';
import { checkClusterName } from '../cluster-name.ts';
import { OperationError } from '../error.ts';
import { type BeyondBundle, beyondBundle, encryptionBeyond } from './beyond-bundle.ts';
import { closestPlane, currentPlane, foreignTargets, surveyWarnings } from './compare-planes.ts';
import { type FirstPlane, surveyCluster } from './read-lost.ts';
import { explainRefusal, importFromConfig } from './refusal.ts';
import type { ImportTarget } from './target.ts';

/** A bundle that matches a running cluster. */
export interface VerifiedBundle extends BeyondBundle {
  readonly document: BundleDocument;
  readonly cluster: { readonly name: string; readonly endpoint: string };
  /** Set if the nodes were read in the middle of a rotation. */
  readonly lost?: LostRotation;
  /** The control planes whose audit policy may log the content of Secrets. */
  readonly loggingSecrets?: readonly LoggingPlane[];
}

type ControlPlane = Pick<VerifiedBundle, 'cluster'> & FirstPlane;

/** Builds the bundle from what the control planes agree on, or from all nodes in mid-rotation. Needs the os:admin role. */
export async function bundleFromCluster(target: ImportTarget, clock: Clock): Promise<VerifiedBundle> {
  const first = await readControlPlane(target, true).catch((error: unknown) => {
    throw explainRefusal(error, target.context);
  });
  const { cluster } = first;
  const survey = await surveyCluster(target, first, clock);
  if (survey.unfinished !== undefined) {
    const found = { ...survey.unfinished, warnings: survey.warnings };
    // If the encryption key was being rotated, `found` already has the merged encryption config of all control planes.
    if (found.lost.targets.includes('etcd-encryption')) return { ...found, cluster };
    const own = encryptionBeyond(first.config, found.document.bundle, `the config of ${first.address}`);
    return { ...found, ...own, cluster, warnings: [...own.warnings, ...found.warnings] };
  }
  const plane = currentPlane(survey);
  const secrets = secretsIn(plane.config, `the config of ${plane.name}`, true);
  const beyond = beyondBundle(plane.config, secrets, plane.name);
  const warnings = [...beyond.warnings, ...surveyWarnings(survey, secrets, plane)];
  return {
    ...beyond,
    document: bundleFromParts(secrets, { path: 'secrets.yaml', source: `the secrets in the config of ${plane.name}` }),
    cluster,
    warnings,
    loggingSecrets: survey.loggingSecrets,
  };
}

/**
 * Compares a bundle with every control plane, so that a wrong file is found early. Errors: `refused`.
 *
 * @param replacesTalosconfig set if the file is only there to connect with. A lost rotation is then read from the nodes.
 */
export async function verifyBundle(
  document: BundleDocument,
  target: ImportTarget,
  clock: Clock,
  replacesTalosconfig = false,
): Promise<VerifiedBundle> {
  const { bundle, path } = document;
  const mismatch = (detail: string): OperationError =>
    new OperationError(
      'refused',
      `${path} is not the bundle of this cluster: ${detail}`,
      'Check the talosconfig context and the file, or omit --secrets to read the bundle from a control plane. If the file is right and the control planes got an old config, add --offline. Nothing was written.',
    );
  // Connect with a new admin certificate from the bundle's CA, which works even if the talosconfig has expired.
  const credentials = await issueLeaf(bundle.talos, ownTalosProfile({ now: clock.now() }));
  const trust = [bundle.talos.certificate, ...(replacesTalosconfig ? target.context.trust : [])];
  const context = { ...target.context, trust, credentials };
  const first = await readControlPlane({ ...target, context }, replacesTalosconfig).catch((error: unknown) => {
    throw explainRefusal(error, target.context, { bundle, path, mismatch });
  });
  const survey = await surveyCluster({ ...target, context }, first, clock);
  if (survey.unfinished !== undefined) {
    if (replacesTalosconfig) return bundleFromCluster({ ...target, context }, clock);
    const ifLost = isWithheld(target.context.credentials.certificate)
      ? importFromConfig(context.endpoints)
      : 'import without --secrets.';
    throw new OperationError(
      'refused',
      `the cluster is in the middle of a rotation, and ${path} does not hold its new secrets`,
      `Nothing was written. Finish it where it was started. If its keys are lost, ${ifLost}`,
    );
  }
  const plane = closestPlane(survey, bundle);
  const live = secretsIn(plane.config, `the config of ${plane.name}`, false);
  for (const ca of CA_TARGETS) {
    const [running, stored] = [live, bundle].map((each) => caOf(each, ca).certificate.fingerprint);
    if (running !== stored) throw mismatch(`${plane.name} uses the ${ca} CA ${running}, but the file has ${stored}`);
  }
  if (hasEncryptionKey(live) && !hasEncryptionKey(bundle)) {
    throw mismatch(`${plane.name} encrypts Secrets in etcd, but the file has no encryption key`);
  }
  const beyond = beyondBundle(plane.config, bundle, plane.name);
  // Also accept the export's retired keys, because the control planes use one of them after an etcd restore.
  const attached = documentsIn(new Map((await readExport(document)).documents));
  const keys = [...(await readCurrentKeys(attached, bundle)), ...(await readRetiredKeys(attached))];
  const held = [...secretsInBundle(bundle).map(({ fingerprint }) => fingerprint), ...keys.map(cipherFingerprint)];
  const supplied = { held, values: await readValues(attached, bundle), history: (await readHistory(attached)).changes };
  const foreign = foreignTargets(survey, supplied).filter(
    (each) => each !== 'etcd-encryption' || !beyond.encryptionPatch,
  );
  if (foreign.length > 0) throw mismatch(`the control planes use another ${foreign.join(', ')}`);
  const warnings = [...beyond.warnings, ...surveyWarnings(survey, bundle, plane)];
  return { ...beyond, document, cluster: first.cluster, warnings, loggingSecrets: survey.loggingSecrets };
}

function hasEncryptionKey(bundle: SecretsBundle): boolean {
  return (bundle.secretboxEncryptionSecret ?? bundle.aescbcEncryptionSecret) !== undefined;
}

async function readControlPlane(target: ImportTarget, midRotation = false): Promise<ControlPlane> {
  const { config, address } = await readConfig(target);
  const where = `the config of ${address}`;
  const secrets = secretsIn(config, where, midRotation);
  const view = readMachineConfig(config, where);
  const { clusterName: name = 'cluster', endpoint = address } = view;
  const advice =
    "Use the cluster's own name, or check --talosconfig and --context. To choose the directory name, use --dir. Nothing was changed.";
  checkClusterName(target.name, [{ name, by: address }], advice);
  if (isOmniEndpoint(endpoint)) {
    throw new OperationError('refused', `Omni manages the secrets of cluster ${name}`, 'Rotate its CAs in Omni.');
  }
  return { address, config, secrets, view, cluster: { name, endpoint } };
}

/** The config of the first endpoint that is a control plane. It is a worker's only if every endpoint is a worker. */
async function readConfig(target: ImportTarget): Promise<{ config: string; address: string }> {
  const { connections, context, talosconfigPath } = target;
  const { endpoints, trust, credentials } = context;
  const route = { proxy: proxyOfContext(context), proxySource: talosconfigPath };
  let worker: { config: string; address: string } | undefined;
  let failure: unknown;
  for (const address of endpoints.map(addressOfEndpoint)) {
    const client = connections.talos({ name: address, address, trust, credentials, ...route });
    try {
      const config = (await client.configuration('active')).config.expose();
      if (!isWorker(config)) return { config, address };
      worker ??= { config, address };
    } catch (error) {
      failure = error;
    } finally {
      client.close();
    }
  }
  if (failure !== undefined) throw failure;
  if (worker !== undefined) return worker;
  const advice = 'Add the control plane addresses with talosctl config endpoint.';
  throw new OperationError('directory', 'the talosconfig has no endpoints', advice);
}

function isWorker(config: string): boolean {
  try {
    return readMachineConfig(config, 'the config of an endpoint').role === 'worker';
  } catch {
    // `secretsIn` says what is wrong with it.
    return false;
  }
}

function secretsIn(config: string, where: string, midRotation: boolean): SecretsBundle {
  try {
    return bundlePartsOf(config, where, { midRotation });
  } catch (error) {
    if (!(error instanceof BundleError)) throw error;
    const advice =
      error.field === 'machine.type'
        ? 'Use a control plane as the endpoint in the talosconfig.'
        : midRotation || error.kind !== 'unsupported'
          ? 'Ichor needs that field. Set it in the machine config of the control planes.'
          : 'If a rotation is in progress, finish it first. If its keys are lost, import without --secrets.';
    throw new OperationError('refused', error.message, `${advice} Nothing was written.`, error);
  }
}
