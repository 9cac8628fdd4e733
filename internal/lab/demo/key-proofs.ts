import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import {
  acceptsToken,
  type ConfigMapObject,
  createKubeClient,
  fromKubeconfig,
  type KubeClient,
  requestToken,
} from '../../../pkg/kube/index.ts';
import type { MachineStatus } from '../status.ts';
import type { Proof } from './proofs.ts';

const SECRETS = '/api/v1/namespaces/default/secrets';
const VALUE = btoa('written before the rotation');

/**
 * Before the rotation, stores a Secret and requests a service-account token through each API server. Returns a function
 * that runs the checks after the rotation, given the new bundle.
 */
export async function prepareKeyProofs(
  planes: readonly MachineStatus[],
  kubeconfig: () => Promise<string>,
  old: SecretsBundle,
): Promise<(bundle: SecretsBundle) => Promise<Proof[]>> {
  async function through<T>(
    { address, apiServerPort }: MachineStatus,
    work: (client: KubeClient) => Promise<T>,
  ): Promise<T> {
    const client = createKubeClient(
      await fromKubeconfig(await kubeconfig(), { server: `https://${address}:${apiServerPort}`, where: 'kubeconfig' }),
    );
    return work(client).finally(() => client.close());
  }

  const prepared = await Promise.all(
    planes.map(async (plane) => ({ plane, check: await through(plane, (client) => prepare(client, plane.name)) })),
  );
  return async ({ secretboxEncryptionSecret: key }) => [
    proof('secrets.yaml has a new encryption key', key?.expose() !== old.secretboxEncryptionSecret?.expose()),
    ...(await Promise.all(prepared.map(({ plane, check }) => through(plane, check)))).flat(),
  ];
}

async function prepare(before: KubeClient, name: string): Promise<(after: KubeClient) => Promise<Proof[]>> {
  const body = { metadata: { name }, data: { value: VALUE } };
  await before.request({
    method: 'POST',
    path: SECRETS,
    body,
    contentType: 'application/json',
    doing: 'create a Secret',
  });
  const token = await requestToken(before, 'default', 'default');
  return async (after) => {
    const secret = await after.request<ConfigMapObject>({
      method: 'GET',
      path: `${SECRETS}/${name}`,
      alsoAccept: [404, 500],
      doing: 'read a Secret',
    });
    return [
      proof(`${name}: a Secret from before the rotation is readable`, secret.data?.value === VALUE),
      proof(`${name}: a token from before the rotation is rejected`, !(await acceptsToken(after, token))),
      proof(
        `${name}: a new token is accepted`,
        await acceptsToken(after, await requestToken(after, 'default', 'default')),
      ),
    ];
  };
}

/** Builds a check result that has no details to report. */
export function proof(what: string, holds: boolean): Proof {
  return { what, holds, found: holds ? 'confirmed' : 'not confirmed' };
}
