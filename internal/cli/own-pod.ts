import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import type { OwnPod } from '../engine/workloads/own-pod.ts';
import { type CliEnvironment, overlaid } from './environment.ts';

const TOKEN_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/** The same environment, whose connections know the pod that they come from. */
export function withOwnPod(environment: CliEnvironment): CliEnvironment {
  if (environment.env.KUBERNETES_SERVICE_HOST === undefined) return environment;
  return overlaid(environment, {
    connections: async () => overlaid(await environment.connections(), { ownPod: await readOwnPod(environment.env) }),
  });
}

/** The pod in which this process runs. Its token names it even on the host network, where the hostname does not. */
export async function readOwnPod(env: CliEnvironment['env'], tokenFile: string = TOKEN_FILE): Promise<OwnPod> {
  const { claimsOf, Secret } = await import('../../pkg/pki/index.ts');
  const claims = await readFile(tokenFile, 'utf8')
    .then((token) => claimsOf(Secret.of('bearer-token', token))['kubernetes.io'])
    .catch(() => undefined);
  const { pod } = (claims ?? {}) as { pod?: { uid?: unknown } };
  return typeof pod?.uid === 'string' ? { uid: pod.uid } : { name: env.HOSTNAME ?? hostname() };
}
