import { joinSecretsOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { createKubeClient, probeCredentials } from '../../../pkg/kube/index.ts';
import { joinFingerprints, Secret } from '../../../pkg/pki/index.ts';
import { probeTrustd } from '../../../pkg/talos/index.ts';
import type { MachineStatus } from '../status.ts';
import { proof } from './key-proofs.ts';
import type { Proof } from './proofs.ts';

/** Checks that the cluster identity has changed, and that every control plane refuses the old join tokens. */
export async function proveJoinSecrets(
  planes: readonly MachineStatus[],
  old: SecretsBundle,
  bundle: SecretsBundle,
): Promise<Proof[]> {
  const identityOf = (each: SecretsBundle): unknown => joinFingerprints(joinSecretsOf(each))['cluster-identity'];
  const proofs = [proof('secrets.yaml has a new cluster identity', identityOf(bundle) !== identityOf(old))];
  for (const { name, address, apiServerPort } of planes) {
    const trustd = await probeTrustd({ host: address, trust: [bundle.talos.certificate], token: old.trustdToken });
    const client = createKubeClient({
      server: `https://${address}:${apiServerPort}`,
      trust: [bundle.kubernetes.certificate],
      credentials: { kind: 'token', token: Secret.of('bearer-token', old.bootstrapToken.expose()) },
    });
    const apiServer = await probeCredentials(client).finally(() => client.close());
    proofs.push(
      proof(`${name}: trustd rejects the old Talos token`, trustd.outcome === 'refused'),
      proof(`${name}: the API server rejects the old bootstrap token`, apiServer.outcome === 'refused'),
    );
  }
  return proofs;
}
