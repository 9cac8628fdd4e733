import { parse } from 'yaml';

/** A Terraform state with one `talos_machine_secrets` instance per bundle. Data sources repeat them, as in a real state. */
export function aTerraformState(bundles: Readonly<Record<string, string>>): string {
  const instances = Object.entries(bundles).map(([key, text]) => ({
    index_key: key,
    attributes: { machine_secrets: machineSecrets(text) },
  }));
  const resources = [
    { mode: 'data', type: 'talos_machine_configuration', name: 'controlplane', instances },
    { mode: 'data', type: 'talos_machine_configuration', name: 'worker', instances },
    { module: 'module.talos', mode: 'managed', type: 'talos_machine_secrets', name: 'this', instances },
  ];
  return JSON.stringify({ version: 4, outputs: { token: { value: 'unrelated' } }, resources }, undefined, 2);
}

/** The `machineSecrets` output of Pulumi's Talos provider for a bundle. */
export function pulumiSecrets(text: string): object {
  const camelCase = JSON.stringify(machineSecrets(text)).replaceAll(/"\w+":/g, (key) =>
    key.replaceAll(/_(\w)/g, (_, letter: string) => letter.toUpperCase()),
  );
  return JSON.parse(camelCase);
}

/** The value `machine_secrets` of Terraform's Talos provider for a bundle. */
export function machineSecrets(text: string): object {
  const { cluster, trustdinfo, secrets, certs } = parse(text);
  const pair = (name: string): object => ({ cert: certs[name].crt, key: certs[name].key });
  return {
    cluster,
    trustdinfo,
    secrets: {
      aescbc_encryption_secret: null,
      bootstrap_token: secrets.bootstraptoken,
      secretbox_encryption_secret: secrets.secretboxencryptionsecret,
    },
    certs: {
      etcd: pair('etcd'),
      k8s: pair('k8s'),
      k8s_aggregator: pair('k8saggregator'),
      k8s_serviceaccount: certs.k8sserviceaccount,
      os: pair('os'),
    },
  };
}
