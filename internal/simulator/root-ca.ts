import { talosHas } from '../../pkg/machineconfig/index.ts';
import { writeCertificates } from '../../pkg/pki/index.ts';
import type { SimKubernetes } from './kubernetes.ts';
import type { Material } from './material.ts';

/** The text that a controller manager which starts with this material publishes in `kube-root-ca.crt`. */
export function rootCaFile(version: string, { kubernetes }: Material): string | undefined {
  if (kubernetes === undefined) return undefined;
  const hasAll = talosHas(version, 'publishesAcceptedCas') && !version.includes('-');
  return writeCertificates(hasAll ? kubernetes.accepted : [kubernetes.issuing]);
}

/** A namespace's `kube-root-ca.crt`. */
export interface RootCaFile {
  readonly pem: string;
  /** Ichor's annotation. */
  readonly bundledAt: string | undefined;
}

/** Stores a namespace's `kube-root-ca.crt`. Only a change gives it a new resourceVersion. */
export function storeRootCa(kubernetes: SimKubernetes, namespace: string, { pem, bundledAt }: RootCaFile): void {
  if (kubernetes.rootCas.get(namespace) === pem && kubernetes.bundledAt.get(namespace) === bundledAt) return;
  kubernetes.rootCas.set(namespace, pem);
  if (bundledAt === undefined) kubernetes.bundledAt.delete(namespace);
  else kubernetes.bundledAt.set(namespace, bundledAt);
  kubernetes.rootCaUpdates.set(namespace, (kubernetes.rootCaUpdates.get(namespace) ?? 0) + 1);
}
