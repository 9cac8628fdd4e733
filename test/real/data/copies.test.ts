import { expect, it } from 'vitest';
import { CLUSTER_LABEL } from '../../../api/v1alpha1/resources/index.ts';
import { scan } from '../../../internal/engine/keys/scan.ts';
import { LIST_LIMITS, searchCopies } from '../../../internal/operations/copies/search.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { aBundleDocument } from '../../builders/bundle.ts';
import { describeReal } from '../../support/real.ts';
import { createSecrets, DATA_TOOLS, post } from './encrypted-plane.ts';
import { startStorageSteps } from './storage-steps.ts';

const TALOS_ACCOUNT = { apiVersion: 'talos.dev/v1alpha1', kind: 'ServiceAccount', name: 'of-talos', uid: '1' };

describeReal('the search for copies in Secrets', { tools: DATA_TOOLS }, () => {
  it('downloads a bounded amount, and nothing after a scan of etcd', async () => {
    const layout = () => [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', 'key2')] }];
    await using steps = await startStorageSteps([layout(), layout()], 2 * 1024 ** 3);
    const document = await aBundleDocument('Secret default/bundle/secrets.yaml');
    const stringData = { a: 'other', 'ca.crt': document.bundle.etcd.certificate.pem };
    const put = (metadata: object, type = 'Opaque') =>
      post(steps.client(), '/api/v1/namespaces/default/secrets', { metadata, type, stringData });
    let bytes = 0;
    async function request(asked) {
      const reply = await steps.client().request(asked);
      bytes += JSON.stringify(reply).length;
      return reply;
    }
    function search() {
      bytes = 0;
      const store = { readBundle: async () => document, readDocument: async () => undefined };
      const view = { controlPlanes: async () => [], session: { anyKube: (_, work) => work({ request }) } };
      return searchCopies({ store, view, clock: { monotonic: () => 0 } }, ['etcd']);
    }
    for (const name of ['a-copy', 'z-copy', 'bundle']) await put({ name });
    await put({ name: 'of-ichor', labels: { a: 'b', [CLUSTER_LABEL]: 'prod' } });
    await put({ name: 'of-talos', ownerReferences: [TALOS_ACCOUNT] });
    await put({ name: 'release' }, 'helm.sh/release.v1');
    const names = ['default/a-copy', 'default/z-copy'];
    const all = { names, credentials: names, isComplete: true };

    expect(await (await search()).finish()).toEqual(all);

    await createSecrets(steps.client(), 'large', 16, 1_000_000);
    const first = ['default/a-copy'];
    expect(await (await search()).finish()).toEqual({ names: first, credentials: first, isComplete: false });
    expect(bytes).toBeLessThanOrEqual(LIST_LIMITS.bytes);

    const { visit, finish } = await search();
    await scan({ ...(await steps.actor()), visit });
    expect(await finish()).toEqual(all);
    expect(bytes).toBe(0);
  });
});
