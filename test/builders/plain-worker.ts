import { base64, type ClusterMaterial } from './machine-config.ts';

/** A minimal worker config without keys, in which a test can alter one line. `lines` are added under `cluster`. */
export function aPlainWorker({ talos, kubernetes }: ClusterMaterial, lines: readonly string[] = []): string {
  return [
    'machine:',
    '  type: worker',
    '  ca:',
    `    crt: ${base64(talos.certificate.pem)}`,
    'cluster:',
    '  ca:',
    `    crt: ${base64(kubernetes.certificate.pem)}`,
    ...lines,
    '',
  ].join('\n');
}
