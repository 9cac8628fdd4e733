import { quantityOf } from '../nodes/resources.ts';
import type { KubeObject, PodObject, WorkloadObject } from '../objects.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { withDryRun } from '../transport/dry-run.ts';
import { isKubeError, type KubeError } from '../transport/errors.ts';
import { listSome } from '../transport/lists.ts';
import { controllerOf } from './pods.ts';
import { type RequiredObject, requiredObjects } from './required-objects.ts';
import { podsOfWorkload, type WorkloadName } from './workloads.ts';

/** What would keep a stopped pod from coming back. Ichor cannot see every cause, such as a withdrawn image. */
export interface NoComeback {
  /**
   * - `claim`: a claim is gone, or goes as soon as the pod stops. This matters for every replica, not just the last.
   * - `missing`: a Secret, a ConfigMap or a key that the pod needs is gone.
   * - `admission`: the API server refuses the new pod.
   * - `webhook`: an admission webhook is down, which may pass by itself.
   * - `order`: its StatefulSet creates pods in order, and an earlier one is down.
   * - `turn`: the same, but the earlier pod is starting, or has only just restarted.
   */
  readonly kind: 'claim' | 'missing' | 'admission' | 'webhook' | 'order' | 'turn';
  /** One clause. */
  readonly text: string;
}

/** What a new pod would meet. `quota-full`: it is admitted, but only once an old pod is gone. */
export type Trial = NoComeback | 'quota-full' | undefined;

type Template = WorkloadObject['spec']['template'];

const TEMPLATE_OWNERS = ['ReplicaSet', 'StatefulSet', 'DaemonSet'];

/** Why a pod would not come back after an eviction. A pod that has no template, such as an operator's, stands for itself. */
export async function whyPodCannotReturn(client: KubeClient, pod: PodObject): Promise<NoComeback | undefined> {
  const owner = controllerOf(pod);
  const { namespace = '' } = pod.metadata;
  const controller =
    owner?.apiVersion === 'apps/v1' && TEMPLATE_OWNERS.includes(owner.kind)
      ? await find<WorkloadObject>(client, ['apis', 'apps', 'v1'], namespace, owner.kind, owner.name)
      : undefined;
  const trial = await tryPods(client, [pod], controller);
  return trial === 'quota-full' ? undefined : trial;
}

/** Tries a new pod from a workload's current template, and changes nothing. */
export async function tryWorkload(client: KubeClient, name: WorkloadName, workload: WorkloadObject): Promise<Trial> {
  return await tryPods(client, await podsOfWorkload(client, name, workload, (pod) => pod), workload);
}

async function tryPods(
  client: KubeClient,
  pods: readonly PodObject[],
  controller: WorkloadObject | undefined,
): Promise<Trial> {
  const [pod] = pods;
  if (pod === undefined) return undefined;
  const { namespace = '' } = pod.metadata;
  const template = controller === undefined ? copyOf(pod) : withOwnClaims(controller, pod);
  const claims = [template, ...pods].flatMap(({ spec }) =>
    (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []),
  );
  for (const name of new Set(claims)) {
    const trouble = await claimTrouble(client, namespace, name);
    if (trouble !== undefined) return { kind: 'claim', text: `its PersistentVolumeClaim ${name} ${trouble}` };
  }
  for (const required of requiredObjects(template.spec ?? {}, pod.spec)) {
    const missing = await missingPart(client, namespace, required);
    if (missing !== undefined) return { kind: 'missing', text: `a new pod needs ${missing}, which does not exist` };
  }
  return await admissionRefusal(client, pod, template, controller !== undefined);
}

/** A running pod without the fields that a new one may not have. */
function copyOf({ metadata, spec }: PodObject): Template {
  const { nodeName: _node, ephemeralContainers: _debuggers, priority: _priority, overhead: _overhead, ...rest } = spec;
  return { metadata, spec: rest };
}

/** A StatefulSet's template mounts volumes that its controller adds to each pod. */
function withOwnClaims({ spec: { template, volumeClaimTemplates = [] } }: WorkloadObject, pod: PodObject): Template {
  const isOwn = ({ name }: { name: string }): boolean =>
    volumeClaimTemplates.some((each) => each.metadata.name === name);
  const own = volumeClaimTemplates.map(
    ({ metadata: { name } }) => pod.spec.volumes?.find((each) => each.name === name) ?? { name, emptyDir: {} },
  );
  const volumes = [...own, ...(template.spec?.volumes ?? []).filter((each) => !isOwn(each))];
  return { ...template, spec: { ...template.spec, volumes } };
}

/** The claims, as `namespace/name`, that were deleted and exist only as long as a pod uses them. */
export async function listDeletedClaims(client: KubeClient): Promise<readonly string[]> {
  const request = { path: pathOf('api', 'v1', 'persistentvolumeclaims'), metadataOnly: true, doing: 'list the claims' };
  const { items } = await listSome(
    client,
    request,
    ({ metadata: { namespace, name, deletionTimestamp } }: KubeObject) =>
      deletionTimestamp === undefined ? undefined : `${namespace}/${name}`,
  );
  return items;
}

async function claimTrouble(client: KubeClient, namespace: string, name: string): Promise<string | undefined> {
  type Claim = KubeObject & { readonly status?: { readonly phase?: string } };
  const claim = await find<Claim>(client, ['api', 'v1'], namespace, 'PersistentVolumeClaim', name);
  if (claim === undefined) return 'does not exist';
  if (claim.metadata.deletionTimestamp !== undefined) return 'is being deleted, and goes when the pod stops';
  return claim.status?.phase === 'Lost' ? 'has lost its volume' : undefined;
}

/** Names the object, or its key, that is gone. The API cannot list keys without their values, which stay in here. */
async function missingPart(
  client: KubeClient,
  namespace: string,
  { kind, name, variables, files }: RequiredObject,
): Promise<string | undefined> {
  type Content = { readonly data?: object; readonly binaryData?: object };
  const reply = variables.length + files.length > 0 ? 'json' : 'object-metadata';
  const found = await find<Content>(client, ['api', 'v1'], namespace, kind, name, reply);
  if (found === undefined) return `the ${kind} ${name}`;
  const { data = {}, binaryData = {} } = found;
  const needed = [...variables, ...files.filter((each) => !Object.hasOwn(binaryData, each))];
  const key = needed.find((each) => !Object.hasOwn(data, each));
  return key && `the key ${key} in the ${kind} ${name}`;
}

/** Creates the new pod in a dry run. It names the old pod's owner, because policies often refuse bare pods. */
async function admissionRefusal(
  client: KubeClient,
  { metadata: { namespace = '', name, labels, ownerReferences } }: PodObject,
  template: Template,
  isTemplate: boolean,
): Promise<Trial> {
  const metadata = {
    // Admission may depend on the name, as on a StatefulSet's ordinal. It runs before the name is found to be taken.
    name,
    labels: { ...labels, ...template.metadata?.labels },
    annotations: template.metadata?.annotations,
    ownerReferences,
  };
  try {
    await withDryRun(client).request({
      method: 'POST',
      path: pathOf('api', 'v1', 'namespaces', namespace, 'pods'),
      body: { apiVersion: 'v1', kind: 'Pod', metadata, spec: template.spec },
      contentType: 'application/json',
      doing: `try a replacement of the pod ${namespace}/${name}`,
    });
    return undefined;
  } catch (error) {
    if (isKubeError(error) && (error.status === 405 || error.kind === 'already-exists')) return undefined;
    if (!isKubeError(error, 'forbidden', 'invalid', 'webhook')) throw error;
    // A webhook that injects a container a second time can make the copy of a running pod invalid.
    const isArtifact = !isTemplate && error.causes.some(({ field }) => field !== '');
    if (isArtifact) return undefined;
    if (fitsInFreedQuota(error.found)) return 'quota-full';
    const kind = error.kind === 'webhook' ? 'webhook' : 'admission';
    return { kind, text: `a new pod would be refused: ${refusalText(error)}` };
  }
}

const MAX_REFUSAL_LENGTH = 160;

/** The API server's reason for a refusal, in one short line and without the object's name. */
export function refusalText({ found }: KubeError): string {
  const text = found.replace(/^status \d+[^:]*: (\S+ "[^"]*" is \w+: )?/, '').replaceAll(/[\s\p{C}]+/gu, ' ');
  return text.length > MAX_REFUSAL_LENGTH ? `${text.slice(0, MAX_REFUSAL_LENGTH)}...` : text;
}

/** Whether a quota refuses the new pod only because the old one still counts. The server reports that only as text. */
function fitsInFreedQuota(refusal: string): boolean {
  const [, used, limited] = /exceeded quota: .* used: (\S+), limited: (\S+)/.exec(refusal) ?? [];
  if (used === undefined || limited === undefined) return false;
  const amounts = (pairs: string): number[] => pairs.split(',').map((pair) => quantityOf(pair.replace(/.*=/, '')));
  const limits = amounts(limited);
  return amounts(used).every((each, index) => each <= (limits[index] ?? 0));
}

async function find<T>(
  client: KubeClient,
  group: readonly string[],
  namespace: string,
  kind: string,
  name: string,
  reply: 'json' | 'object-metadata' = 'json',
): Promise<T | undefined> {
  const path = pathOf(...group, 'namespaces', namespace, `${kind.toLowerCase()}s`, name);
  try {
    return await client.request<T>({ method: 'GET', path, reply, doing: `read the ${kind} ${namespace}/${name}` });
  } catch (error) {
    if (!isKubeError(error, 'not-found')) throw error;
    return undefined;
  }
}
