import { type CallOptions, type KubeClient, pathOf } from './client.ts';
import { isKubeError, KubeError, takenBack } from './errors.ts';
import { CORDONED_BY, readNode } from './nodes.ts';
import type { NodeObject } from './objects.ts';

/** Which node, and in whose name: an operation's name or UID, the same at every call of one operation. */
export interface CordonRequest {
  readonly node: string;
  readonly owner: string;
}

/**
 * - `cordoned`: unschedulable, and it is ours to undo (now or from an earlier call by the same owner).
 * - `cordoned-by-other`: somebody else had cordoned it; nothing was changed, and it must not be undone by us.
 */
export type CordonResult = 'cordoned' | 'cordoned-by-other';

/**
 * - `uncordoned`: schedulable again.
 * - `not-ours`: it is as it was; another owner cordoned it, or a person did.
 * - `gone`: there is no such Node.
 */
export type UncordonResult = 'uncordoned' | 'not-ours' | 'gone';

/** So often is a Node read again that changed between read and write (its kubelet writes to it as well). */
const TRIES = 5;

/** Makes a node unschedulable and notes who did, in one write against the version read. KubeError otherwise. */
export async function cordonNode(
  client: KubeClient,
  request: CordonRequest & {
    /** The boot that it is cordoned for: a Node that reports another one is a `conflict`, and is left alone. */
    readonly bootId?: string | undefined;
  },
  options: CallOptions = {},
): Promise<CordonResult> {
  return await onLatest(client, request.node, options, async (node) => {
    const owner = node.metadata.annotations?.[CORDONED_BY];
    if (node.spec.unschedulable === true) return owner === request.owner ? 'cordoned' : 'cordoned-by-other';
    refuseOtherBoot(client, node, request.bootId);
    await patchNode(client, node, { doing: 'cordon', annotation: request.owner, unschedulable: true }, options);
    return 'cordoned';
  });
}

/** Makes a node schedulable again if this owner had cordoned it. May be called again at any time. */
export async function uncordonNode(
  client: KubeClient,
  request: CordonRequest,
  options: CallOptions = {},
): Promise<UncordonResult> {
  let wasOpen = false;
  try {
    return await onLatest(client, request.node, options, async (node) => {
      if (node.metadata.annotations?.[CORDONED_BY] !== request.owner) return 'not-ours';
      // Cordoned again since the first write, as by a process that has taken the operation over.
      if (wasOpen && node.spec.unschedulable === true) return 'not-ours';
      const to = { doing: 'uncordon', unschedulable: null };
      // The note goes last: admission may keep the cordon, and one without a note is somebody else's for ever.
      const open =
        node.spec.unschedulable === true
          ? await patchNode(client, node, { ...to, annotation: request.owner }, options)
          : node;
      wasOpen = true;
      await patchNode(client, open, { ...to, annotation: null }, options);
      return 'uncordoned';
    });
  } catch (error) {
    if (isKubeError(error, 'not-found')) return 'gone';
    throw error;
  }
}

function refuseOtherBoot({ server }: KubeClient, node: NodeObject, expected: string | undefined): void {
  const bootId = node.status?.nodeInfo?.bootID ?? '';
  if (expected === undefined || bootId === expected) return;
  const found = `it reports boot ${bootId}; expected ${expected}`;
  throw new KubeError({
    kind: 'conflict',
    server,
    doing: `cordon the node ${node.metadata.name}`,
    found,
    outcome: 'not-done',
  });
}

async function onLatest<T>(
  client: KubeClient,
  name: string,
  options: CallOptions,
  act: (node: NodeObject) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await act(await readNode(client, name, options));
    } catch (error) {
      // A conflict means that nothing was written; what to write must be decided again.
      if (!isKubeError(error, 'conflict') || attempt === TRIES) throw error;
    }
  }
}

/** Admission may change a patch, so what was stored is compared with what was sent. */
async function patchNode(
  client: KubeClient,
  node: NodeObject,
  to: { readonly doing: string; readonly annotation: string | null; readonly unschedulable: true | null },
  options: CallOptions,
): Promise<NodeObject> {
  const { name, resourceVersion } = node.metadata;
  const doing = `${to.doing} the node ${name}`;
  const stored = await client.request<NodeObject>({
    method: 'PATCH',
    path: pathOf('api', 'v1', 'nodes', name),
    // A resource version is never given out twice, so it also excludes a new node of the same name.
    body: {
      metadata: { resourceVersion, annotations: { [CORDONED_BY]: to.annotation } },
      spec: { unschedulable: to.unschedulable },
    },
    contentType: 'application/merge-patch+json',
    doing,
    ...options,
  });
  const isCordoned = stored.spec.unschedulable === true;
  if (isCordoned === (to.unschedulable === true)) return stored;
  throw takenBack({ server: client.server, doing, found: `it is ${isCordoned ? 'unschedulable' : 'schedulable'}` });
}
