import { expect, it } from 'vitest';
import { createServiceAccountKey } from '../../../pkg/pki/index.ts';
import { aPod } from '../../../test/builders/kube-objects.ts';
import { startKubeServer } from '../../../test/builders/kube-server.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import { readOldTokens } from './observe-tokens.ts';

it('the scan for pods with old service account tokens counts those that were already unready before the operation began', async () => {
  const { operation } = anObservation({});
  const startedAt = Date.parse(operation.metadata.creationTimestamp);
  const volumes = [{ name: 'token', projected: { sources: [{ serviceAccountToken: { expirationSeconds: 3_607 } }] } }];
  const pod = (name: string, status: 'True' | 'False', changedAt: number): object => ({
    ...aPod(name),
    spec: { volumes },
    status: { conditions: [{ type: 'Ready', status, lastTransitionTime: new Date(changedAt).toISOString() }] },
  });
  const pods = [
    pod('after', 'False', startedAt + 1_000),
    pod('before', 'False', startedAt - 1_000),
    pod('ready', 'True', startedAt - 1_000),
  ];
  await using server = await startKubeServer({
    answer: ({ path }) => ({ json: { items: path.endsWith('/pods') ? pods : [] } }),
  });

  const key = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });
  const { holders } = await readOldTokens(server.client(), operation, key);

  expect(holders.map(({ unready }) => unready)).toEqual([undefined, { pods: 1, since: startedAt - 1_000 }, undefined]);
});

it("the scan for pods with old service account tokens recognizes Ichor's controller by its label, not by its name", async () => {
  const spec = { volumes: [{ name: 'token', projected: { sources: [{ serviceAccountToken: {} }] } }] };
  const pods = [
    aPod('ichor-dashboard', { spec }),
    aPod('rotator', { spec, metadata: { labels: { 'app.kubernetes.io/name': 'ichor' } } }),
  ];
  await using server = await startKubeServer({
    answer: ({ path }) => ({ json: { items: path.endsWith('/pods') ? pods : [] } }),
  });

  const key = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });
  const { holders } = await readOldTokens(server.client(), anObservation({}).operation, key);

  expect(holders.map(({ isIchor }) => isIchor)).toEqual([undefined, true]);
});
