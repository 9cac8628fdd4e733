import type { ConfigMapObject, KubeClient } from '../../../pkg/kube/index.ts';
import { parseAudit } from '../files/audit.ts';
import type { ClusterStore } from '../store.ts';
import { CONFIG_MAP, labelsFor, type ObjectName, objectsOf, retryOnConflict, selectorOf } from './objects.ts';

const KEY = 'audit.jsonl';

/**
 * The length at which the audit trail starts a new ConfigMap. It is small, because each append rewrites the ConfigMap.
 */
const SEGMENT_LENGTH = 32 * 1024;

/** How many ConfigMaps of the audit trail are kept. Older ones are deleted. */
const SEGMENTS = 64;

/** The audit trail of one cluster, in numbered ConfigMaps. */
export function auditStore(client: KubeClient, cluster: ObjectName): Pick<ClusterStore, 'appendAudit' | 'readAudit'> {
  const objects = objectsOf<ConfigMapObject>(client, CONFIG_MAP, cluster.namespace);
  const labels = labelsFor(cluster.name, 'audit');
  const selector = selectorOf(labels);
  const nameOf = (index: number): string => `${cluster.name}.audit.${String(index).padStart(6, '0')}`;
  let cached: ConfigMapObject | undefined;

  async function append(line: string): Promise<void> {
    const last = cached ?? (await objects.list(selector)).at(-1);
    cached = undefined;
    const text = last?.data?.[KEY] ?? '';
    if (last !== undefined && text.length < SEGMENT_LENGTH) {
      cached = await objects.patch(last, { data: { [KEY]: text + line } });
      return;
    }
    const index = Number(last?.metadata.name.split('.').at(-1) ?? 0) + 1;
    cached = await objects.create(nameOf(index), { metadata: { labels }, data: { [KEY]: line } });
    if (index > SEGMENTS) await objects.delete(nameOf(index - SEGMENTS));
  }

  return {
    appendAudit: (entry) => retryOnConflict(() => append(`${JSON.stringify(entry)}\n`)),
    async readAudit() {
      const segments = await objects.list(selector);
      return parseAudit(Buffer.from(segments.map(({ data }) => data?.[KEY] ?? '').join('\n')));
    },
  };
}
