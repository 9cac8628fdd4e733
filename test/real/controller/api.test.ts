import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import {
  type OperationResource,
  POLICY_LABEL,
  RUN_ANNOTATIONS,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { changeSpec } from '../../../internal/operations/operations.ts';
import { specOf } from '../../../internal/operations/request.ts';
import {
  connectManagement,
  type Objects,
  objectsOf,
  openKubernetesStore,
  parseOperation,
  registerCluster,
  SECRET,
  withRetry,
} from '../../../internal/store/kubernetes/index.ts';
import { createRotationRecord } from '../../../pkg/bundle/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { whoAmI } from '../../../pkg/kube/index.ts';
import { aBundleDocument, aNewCa } from '../../builders/bundle.ts';
import { kubeconfigOf } from '../../integration/kube/control-plane.ts';
import { describeReal } from '../../support/real.ts';
import { storeContract } from '../../support/store-contract.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from './management.ts';

describeReal("Ichor's Kubernetes store and CRDs on a real API server", { tools: MANAGEMENT_TOOLS }, () => {
  let server: ManagementCluster;
  let operations: Objects<OperationResource>;
  beforeAll(async () => {
    server = await startManagementCluster();
    operations = objectsOf(server.client, TALOS_OPERATION, await server.newNamespace());
  });
  afterAll(() => server?.[Symbol.asyncDispose]());
  const minimal = { clusterRef: { name: 'prod' }, type: 'ca-rotation' };
  const newCluster = async () => ({ namespace: await server.newNamespace(), name: 'prod', endpoints: ['127.0.0.1:1'] });

  it('store a rotation of all secrets as the CLI or the UI creates it, and return it unchanged', async () => {
    const cluster = await newCluster();
    await registerCluster(server.client, { ...cluster, bundle: await (await aBundleDocument()).write() });
    const spec = specOf({ command: 'rotate', rotation: { compromised: true }, keys: { provider: 'aescbc' } });
    const store = openKubernetesStore(server, cluster);

    const created = await store.createOperation({ name: 'all', spec, finalizers: [], annotations: {} });

    expect(created.spec).toMatchObject(spec);
  });

  describe('store contract', () => {
    storeContract(async (bundle) => {
      const cluster = await newCluster();
      await registerCluster(server.client, { ...cluster, bundle });
      let isHeld = true;
      return {
        holder: openKubernetesStore(server, { ...cluster, lock: { isHeld: () => isHeld } }),
        other: openKubernetesStore(server, cluster),
        async loseLock() {
          isHeld = false;
        },
      };
    });
  });

  it('accept a repeated registration of a cluster with the same bundle, and refuse one with a different bundle', async () => {
    const cluster = await newCluster();
    const document = await aBundleDocument();
    const registration = { ...cluster, bundle: await document.write() };
    expect(await registerCluster(server.client, registration)).toEqual(
      await registerCluster(server.client, registration),
    );
    const bundle = await document.replace({ etcd: await aNewCa('etcd') }).write();
    await expect(registerCluster(server.client, { ...cluster, bundle })).rejects.toMatchObject({ kind: 'exists' });
  });

  it("refuse a direct approval or provider change on an operation that a pair's RotationPolicy created", async () => {
    const keyRotation = { awaitApproval: true, provider: 'secretbox' } as const;
    const annotations = { [POLICY_LABEL]: 'pair', [RUN_ANNOTATIONS.checkValue]: '0123456789abcdef' };
    const spec = { ...minimal, type: 'key-rotation', keyRotation };
    const created = await operations.create('revision', { metadata: { annotations }, spec });
    const store = openKubernetesStore(server, { namespace: created.metadata.namespace, name: 'prod' });
    const change = (fields: object) => changeSpec(store, 'revision', { keyRotation: { ...keyRotation, ...fields } });

    await expect(change({ awaitApproval: false })).rejects.toThrow('ichor policy approve pair');
    await expect(change({ provider: 'aescbc' })).rejects.toThrow('only its policy');
    expect((await change({ rewrite: { perSecond: 5 } })).spec.keyRotation?.rewrite).toEqual({ perSecond: 5 });
  });

  it("fill in defaults, ignore other tools' metadata and hide other clusters' operations", async () => {
    const metadata = { labels: { 'kustomize.toolkit.fluxcd.io/name': 'infra' }, finalizers: ['example.com/keep'] };
    const created = await operations.create('minimal', { metadata, spec: minimal });
    expect(parseOperation(created)).toMatchObject({
      metadata: { finalizers: [] },
      spec: { type: 'CARotation', paused: false, previousBundle: 'Archive' },
    });
    const store = openKubernetesStore(server, { namespace: created.metadata.namespace, name: 'staging' });
    expect([await store.listOperations(), await store.deleteOperation('minimal')]).toEqual([[], undefined]);
  });

  it('refuse to decrypt a SOPS file in the bundle Secret', async () => {
    const cluster = await newCluster();
    await registerCluster(server.client, { ...cluster, bundle: await (await aBundleDocument()).write() });
    const stringData = {
      'secrets.yaml': 'sops:\n  mac: ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]\n  version: 3.9.0\n',
    };
    await objectsOf(server.client, SECRET, cluster.namespace).patch('prod-bundle', { stringData });
    await expect(openKubernetesStore(server, cluster).readState()).rejects.toThrow('Store it decrypted');
  });

  it('accept the example manifests in the docs', async () => {
    const all = parse(await readFile('docs/examples/rotate-all.yaml', 'utf8'));
    expect((await operations.create(all.metadata.name, { spec: all.spec })).spec.type).toBe('rotation');
    const example = parse(await readFile('docs/examples/ca-rotation.yaml', 'utf8'));
    expect(
      (await operations.create(example.metadata.name, { spec: example.spec })).spec.caRotation?.targets,
    ).toHaveLength(4);
  });

  it.each([
    ['spec.type', { type: 'reboot' }],
    ['spec.clusterRef', { clusterRef: undefined }],
    ['spec.clusterRef.namespace', { clusterRef: { name: 'prod', namespace: 'other' } }],
    ['spec.caRotation.targets[0]', { caRotation: { targets: ['kubelet'] } }],
    ['spec.caRotation.targets[1]', { caRotation: { targets: ['etcd', 'etcd'] } }],
    ['spec.keyRotation', { keyRotation: {} }],
    ['spec.evacuationHook', { evacuationHook: 'hook.sh' }],
  ])('reject a bad %s, and name the field in the error', async (field, spec) => {
    await expect(operations.create('bad', { spec: { ...minimal, ...spec } })).rejects.toThrow(field);
  });

  it.each([
    ['type', { type: 'key-rotation' }],
    ['clusterRef', { clusterRef: { name: 'staging' } }],
    ['caRotation.targets', { caRotation: { targets: ['etcd'] } }],
  ])('reject a change to spec.%s', async (field, spec) => {
    const created = await operations.create(field.toLowerCase().replace('.', '-'), { spec: minimal });
    await expect(operations.patch(created, { spec })).rejects.toThrow(new RegExp(`spec.${field}: .*is immutable`));
  });

  describe('when the API server has moved to a new CA', () => {
    async function connectWithOldCa() {
      const { bundle } = await aBundleDocument();
      const kubeconfig = join(server.plane.directory, 'old.kubeconfig');
      await writeFile(kubeconfig, kubeconfigOf(server.client.server, bundle.kubernetes, server.plane.admin));
      return { bundle, kubeconfig, management: await connectManagement({ kubeconfig, env: {} }) };
    }

    it("the controller trusts the new CA only if it is in the management cluster's own rotation record", async () => {
      const { bundle, management } = await connectWithOldCa();
      using _ = management;
      const record = createRotationRecord(bundle, { kubernetes: server.plane.kubernetesCa });
      management.followRotation('other', {
        bundle: { ...bundle, kubernetes: await aNewCa('kubernetes') },
        record,
        previous: undefined,
      });
      await expect(whoAmI(management.client)).rejects.toMatchObject({ kind: 'untrusted-server' });
      management.followRotation('own', { bundle, record, previous: undefined });
      expect((await whoAmI(management.client)).groups).toContain('system:masters');
    });

    it('the controller rereads its kubeconfig and reconnects', async () => {
      const { kubeconfig, management } = await connectWithOldCa();
      using _ = management;
      await writeFile(kubeconfig, await readFile(server.kubeconfig));
      const client = withRetry(management.client, { clock: createSystemClock(), windowMs: 0 });
      expect((await whoAmI(client)).groups).toContain('system:masters');
    });
  });
});
