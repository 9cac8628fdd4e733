// Runs one method of the rewrite benchmark in a separate process, to measure its memory and CPU time alone.
import { readFile } from 'node:fs/promises';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { takeCensus } from '../../../pkg/etcd/index.ts';
import {
  createKubeClient,
  fromKubeconfig,
  type KubeObject,
  listAll,
  migrateSlice,
  rewriteSlice,
} from '../../../pkg/kube/index.ts';
import { parseEncryptionKey } from '../../../pkg/pki/index.ts';
import { forEachIndex, snapshotOf, toTheEnd } from '../../real/data/encrypted-plane.ts';

const [method = '', directory = '', etcdUrl = '', keyName = ''] = process.argv.slice(2);
const client = createKubeClient(
  await fromKubeconfig(await readFile(`${directory}/kubeconfig`, 'utf8'), { where: 'kubeconfig' }),
);
const options = { resources: ['secrets'], clock: createSystemClock(), budgetMs: 5_000 };
const path = '/api/v1/namespaces/default/secrets';

const METHODS: Readonly<Record<string, () => Promise<unknown>>> = {
  ichor: () => toTheEnd((progress) => rewriteSlice(client, { ...options, progress })),
  migration: () => toTheEnd((progress) => migrateSlice(client, { ...options, progress, id: keyName })),
  'warm-up': () =>
    toTheEnd((progress) => migrateSlice(client, { ...options, resources: ['configmaps'], progress, id: keyName })),
  async put() {
    const { items } = await listAll<KubeObject>(client, { path, doing: 'list' });
    await forEachIndex(items.length, (index) => {
      const body = items[index];
      return client.request({
        method: 'PUT',
        path: `${path}/${body?.metadata.name}`,
        body,
        contentType: 'application/json',
        doing: 'put',
      });
    });
  },
  async census() {
    const key = parseEncryptionKey('secretbox', keyName, await readFile(`${directory}/key`, 'utf8'));
    const { groups } = await takeCensus({ snapshot: () => snapshotOf({ directory, etcdUrl }), keys: [key] });
    return groups.find(({ openedBy }) => openedBy === key)?.count ?? 0;
  },
};

const start = performance.now();
const result = await METHODS[method]?.();
const { maxRSS, userCPUTime, systemCPUTime } = process.resourceUsage();
const seconds = (performance.now() - start) / 1_000;
process.stdout.write(
  JSON.stringify({
    result,
    seconds,
    cpuSeconds: (userCPUTime + systemCPUTime) / 1e6,
    megabytes: (maxRSS * 1_024) / 1e6,
  }),
);
client.close();
