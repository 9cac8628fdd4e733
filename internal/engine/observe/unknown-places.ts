import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { secretInUnknownPlace } from '../../../pkg/machineconfig/index.ts';

/** Why a rotation would miss one of the bundle's secrets in this config, if it would. */
export function whySecretIsMissed(config: string, bundle: SecretsBundle): string | undefined {
  const found = secretInUnknownPlace(config, [
    ...CA_TARGETS.map((target) => [target, caOf(bundle, target).key.expose()] as const),
    ['etcd-encryption', bundle.secretboxEncryptionSecret?.expose() ?? ''],
    ['etcd-encryption', bundle.aescbcEncryptionSecret?.expose() ?? ''],
    ['service-account', bundle.serviceAccount.privateKey.expose()],
    ['talos-token', bundle.trustdToken.expose()],
    ['bootstrap-token', bundle.bootstrapToken.expose()],
    ['cluster-identity', bundle.clusterSecret.expose()],
  ]);
  return (
    found &&
    `its ${found.kind} document holds the secret ${found.secret}, and this version of Ichor cannot replace it there. Upgrade Ichor, or remove the secret from that document`
  );
}
