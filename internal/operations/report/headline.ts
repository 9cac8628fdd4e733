import { isCaTarget, TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { SecretRow } from './secret-rows.ts';

const NAMES: Readonly<Record<Target, string>> = {
  talos: 'Talos',
  kubernetes: 'Kubernetes',
  etcd: 'etcd',
  'kubernetes-aggregator': 'aggregator',
  'etcd-encryption': 'encryption key',
  'service-account': 'service-account key',
  'talos-token': 'Talos join token',
  'bootstrap-token': 'bootstrap token',
  'cluster-identity': 'cluster identity',
};

/** What a completed rotation did, such as `The Talos and Kubernetes CAs were replaced`. */
export function headlineOf(secrets: readonly Pick<SecretRow, 'target' | 'result'>[]): string {
  const replaced = secrets
    .filter(({ result }) => result !== 'not rotated' && result !== 'rewritten')
    .map(({ target }) => target);
  if (replaced.length === TARGETS.length) return 'All nine secrets were replaced';
  if (replaced.length === 0)
    return secrets.some(({ result }) => result === 'rewritten')
      ? 'The encrypted objects were rewritten'
      : 'No secret was replaced';
  const cas = replaced.filter(isCaTarget).map((target) => NAMES[target]);
  const parts = [
    ...(cas.length > 0 ? [`${listed(cas)} ${cas.length === 1 ? 'CA' : 'CAs'}`] : []),
    ...replaced.filter((target) => !isCaTarget(target)).map((target) => NAMES[target]),
  ];
  const subject = listed(parts.map((part, index) => `${index === 0 ? 'The' : 'the'} ${part}`));
  return `${subject} ${replaced.length === 1 ? 'was' : 'were'} replaced`;
}

function listed(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names);
}
