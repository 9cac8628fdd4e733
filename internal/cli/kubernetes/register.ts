import { adviceFor } from '../../../api/v1alpha1/index.ts';
import { TalosClusterSpec } from '../../../api/v1alpha1/resources/index.ts';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { parseTalosconfig, proxyOfContext, selectContext } from '../../../pkg/talos/index.ts';
import { noteExpiry } from '../../operations/handoff/note-expiry.ts';
import { type VerifiedBundle, verifyBundle } from '../../operations/import/read-cluster.ts';
import { checkIdle, registerWithController } from '../../operations/register.ts';
import { writeRegistration } from '../../operations/registration.ts';
import { findBundle } from '../../store/index.ts';
import { connectManagement, listClusters, openKubernetesStore } from '../../store/kubernetes/index.ts';
import { ownCluster } from '../../store/kubernetes/own-cluster.ts';
import { setAsideKeyNotes } from '../../store/set-aside.ts';
import { defaultKubeconfigsOf } from '../access.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list, text } from '../command.ts';
import { confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { readImportSource } from '../import/read-source.ts';
import { directoryOf, nameOf, type OpenCluster, openCluster } from '../open-cluster.ts';
import { refuseOptions } from '../open-target.ts';
import { managementOptions, withAdvice } from './select-cluster.ts';

interface Source {
  readonly document: BundleDocument;
  readonly encryptionPatch?: string | undefined;
  readonly cluster: VerifiedBundle['cluster'];
  readonly talosconfig: string;
  readonly loggingSecrets?: VerifiedBundle['loggingSecrets'];
}

const FILE_OPTIONS = ['talosconfig', 'talosContext', 'secrets'];

/** `ichor cluster register` */
export async function register(invocation: Invocation): Promise<ExitName> {
  const { options, output } = invocation;
  const proxyUrl = proxyUrlOf(invocation);
  // The lock keeps a rotation from starting in the directory while its keys are copied.
  await using directory = usesDirectory(invocation)
    ? await openCluster(invocation, { bundle: true, purpose: 'registering with the controller' })
    : undefined;
  using management = await connectManagement(managementOptions(invocation));
  const { client, namespace, context } = management;
  await listClusters(client, namespace).catch(async (error: unknown) => {
    throw await withAdvice(error, invocation, management);
  });
  const {
    document,
    encryptionPatch,
    cluster,
    talosconfig,
    loggingSecrets = [],
  } = await (directory === undefined ? fromFiles(invocation) : fromDirectory(invocation, directory));
  const name = nameOf(invocation) ?? cluster.name;
  const heading = `Cluster ${cluster.name} (${cluster.endpoint})`;
  const own = ownCluster(management, client, namespace, name);
  await own.compare({ bundle: document.bundle, previous: undefined, record: undefined });
  if (own.isOwn()) checkAuditPolicy(invocation, loggingSecrets);
  const question = `Store its private keys in namespace ${namespace} of context ${context} (${client.server})?`;
  if (!(await confirm(invocation, heading, question))) return 'declined';
  const endpoints = list(options, 'endpoint') ?? contextIn(talosconfig).endpoints;
  const resource = await registerWithController(client, {
    namespace,
    name,
    endpoints,
    proxyUrl,
    document,
    encryptionPatch,
    from: directory?.store,
  });
  if (directory) await writeRegistration(directory.directory, { context, namespace, name, uid: resource.metadata.uid });
  const store = openKubernetesStore({ client }, resource.metadata);
  for (const warning of await noteExpiry(store, { talosconfig, kubeconfig: undefined })) output.say(warning);
  if (resource.spec.proxyUrl === undefined && (proxyOfContext(contextIn(talosconfig)) ?? 'direct') !== 'direct')
    output.say(
      "note: the controller does not use your talosconfig's proxy. If it needs one, register again with --proxy-url",
    );
  await output.result(
    resource,
    [
      `${heading} is registered as TalosCluster ${namespace}/${name} (context ${context}).`,
      `Its bundle is in the Secret ${resource.spec.bundleSecretRef.name}. The controller updates only that copy.`,
      `To work through the controller, run commands with: -n ${namespace} --cluster ${name}`,
      ...(directory ? [`Commands that find ${directory.directory} without --dir now use the controller too.`] : []),
    ].join('\n'),
  );
  return 'ok';
}

/** Refuses to store a cluster's keys in that cluster if its audit log would get them. Warns if Ichor cannot tell. */
function checkAuditPolicy({ output }: Invocation, planes: NonNullable<Source['loggingSecrets']>): void {
  const read = planes.filter(({ isRead }) => isRead);
  const names = (read.length > 0 ? read : planes).map(({ name }) => name).join(', ');
  const copied = `be copied, unencrypted, into the audit log of ${names}, now and at each rotation`;
  if (read.length > 0)
    throw new CliError(
      'refused',
      `the private keys would ${copied}`,
      `${adviceFor('AuditLogsSecrets')}\nNothing was changed.`,
    );
  if (planes.length > 0)
    output.say(
      `warning: the private keys may ${copied}. First make sure that the audit policy logs Secrets at the level Metadata`,
    );
}

/** Reads `--proxy-url`. Errors: `usage`, without the value, which may hold a password. */
function proxyUrlOf({ options }: Invocation): string | undefined {
  const url = text(options, 'proxyUrl');
  if (url === undefined || (TalosClusterSpec.shape.proxyUrl.safeParse(url).success && URL.canParse(url))) return url;
  if (!url.includes('@'))
    throw new CliError('usage', '--proxy-url: expected http://, https:// or socks5:// followed by HOST[:PORT]');
  throw new CliError(
    'usage',
    '--proxy-url: a TalosCluster cannot hold a user name or password',
    "For a proxy that needs them, set HTTPS_PROXY in the controller's environment from a Secret.",
  );
}

function usesDirectory(invocation: Invocation): boolean {
  const { options } = invocation;
  if (text(options, 'dir') === undefined) {
    return (
      FILE_OPTIONS.every((name) => options[name] === undefined) && findBundle(directoryOf(invocation)) !== undefined
    );
  }
  refuseOptions(options, FILE_OPTIONS, 'cannot be combined with --dir');
  return true;
}

/**
 * Reads the bundle and talosconfig as `cluster import` does, with two differences. `--talos-context` selects the
 * context, because `--context` is kubectl's here. NAME is the user's choice, so it is not checked.
 */
function fromFiles(invocation: Invocation): Promise<Source> {
  const options = { ...invocation.options, context: invocation.options.talosContext };
  return readImportSource({ ...invocation, argument: undefined, options });
}

async function fromDirectory(
  { options, environment, output }: Invocation,
  { store, files }: OpenCluster,
): Promise<Source> {
  await checkIdle(store);
  for (const note of await setAsideKeyNotes(store, 'register again')) output.say(`warning: ${note}`);
  const [document, talosconfig] = [await store.readBundle(), await store.readTalosconfig()];
  const context = contextIn(talosconfig);
  if (flag(options, 'offline'))
    return { document, talosconfig, cluster: { name: context.name, endpoint: context.endpoints.join(', ') } };
  const kubeconfigs = [files.path('kubeconfig'), ...defaultKubeconfigsOf(environment)];
  // A directory without a talosconfig uses the default one.
  const talosconfigPath = (await store.access()).talosProxySource ?? files.path('talosconfig');
  const target = { connections: await environment.connections(), context, talosconfigPath, kubeconfigs };
  const { cluster, encryptionPatch, warnings, loggingSecrets } = await verifyBundle(
    document,
    target,
    environment.clock,
  );
  for (const warning of warnings) output.say(`note: ${warning}`);
  return { document, encryptionPatch, talosconfig, cluster, loggingSecrets };
}

function contextIn(talosconfig: string): ReturnType<typeof selectContext> {
  return selectContext(parseTalosconfig(talosconfig, 'talosconfig'), 'talosconfig', undefined);
}
