import { expect, it } from 'vitest';
import { startKubeServer } from '../../test/builders/kube-server.ts';
import { readServerMetrics } from './index.ts';

it('reads the latest key ID hash of each KMS provider from the API server metrics', async () => {
  const sample = (provider: string, key: string, time: string): string =>
    `apiserver_envelope_encryption_key_id_hash_status_last_timestamp_seconds{apiserver_id_hash="sha256:00",key_id_hash="sha256:${key}",provider_name="${provider}"} ${time}\n`;
  const text = sample('a', 'a2', '1.79e+09') + sample('a', 'a1', '1.78e+09') + sample('b', 'b1', '1.77e+09');
  await using server = await startKubeServer({ answer: () => (response) => response.end(text) });

  expect((await readServerMetrics(server.client())).kmsKeys).toEqual({ a: 'a2', b: 'b1' });
});
