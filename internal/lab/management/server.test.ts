import { expect, it } from 'vitest';
import { TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { createKubeClient, fromKubeconfig } from '../../../pkg/kube/index.ts';
import { objectsOf } from '../../store/kubernetes/index.ts';
import { createManagementApi } from './api.ts';
import { serveManagement } from './server.ts';
import { LAB_CLUSTER, operationManifest } from './set-up.ts';

const { namespace } = LAB_CLUSTER;
const aServer = () =>
  serveManagement(createManagementApi(createSystemClock(), namespace), { context: 'lab', namespace });

async function operationsOf(kubeconfig: string) {
  const client = createKubeClient(await fromKubeconfig(kubeconfig, { where: 'kubeconfig' }));
  return { ...objectsOf(client, TALOS_OPERATION, namespace), [Symbol.dispose]: () => client.close() };
}

it('accepts only the token of its own kubeconfig', async () => {
  await using server = await aServer();
  await using other = await aServer();
  const token = /token: .*/;
  using own = await operationsOf(server.kubeconfig);
  using foreign = await operationsOf(server.kubeconfig.replace(token, token.exec(other.kubeconfig)?.[0] ?? ''));

  expect(await own.list()).toEqual([]);
  await expect(foreign.list()).rejects.toMatchObject({ status: 401 });
});

it.each([
  [{ spec: { pausd: true } }, 'unknown field "spec.pausd"'],
  [{ metadata: { lables: {} } }, 'unknown field "metadata.lables"'],
  [{ spec: { paused: 'yes' } }, 'spec.paused: Invalid value: "yes"'],
  [{ spec: { caRotation: { targets: ['etc'] } } }, 'spec.caRotation.targets[0]: Unsupported value: "etc"'],
  [{ spec: { caRotation: { targets: ['etcd', 'etcd'] } } }, 'duplicate'],
  [{ spec: { caRotation: { targets: ['etcd'] } } }, 'spec.caRotation.targets: Invalid value: is immutable'],
  [{ spec: { caRotation: null } }, 'is immutable'],
  [{ spec: null }, 'spec: Required value'],
])('refuses the patch %j, and keeps the object', async (fields, why) => {
  await using server = await aServer();
  using operations = await operationsOf(server.kubeconfig);
  const created = await operations.create(
    'one',
    operationManifest('one', { type: 'ca-rotation', caRotation: { targets: ['talos'] } }),
  );

  await expect(operations.patch('one', fields)).rejects.toThrow(why);

  expect(await operations.get('one')).toEqual(created);
});
