/** One live key of etcd. */
export interface EtcdEntry {
  readonly key: string;
  readonly value: Buffer;
}

/** Where kube-apiserver keeps its objects, unless `--etcd-prefix` says otherwise. */
export const REGISTRY = '/registry/';

/** etcd or a snapshot of it could not be read. */
export class EtcdError extends Error {
  readonly kind: 'unavailable' | 'bad-snapshot';

  constructor(kind: EtcdError['kind'], message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'EtcdError';
    this.kind = kind;
  }
}

/** The error for a snapshot that is truncated or corrupt. */
export function badSnapshot(why: string): EtcdError {
  return new EtcdError('bad-snapshot', `the etcd snapshot is damaged: ${why}`);
}
