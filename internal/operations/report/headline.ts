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

/** The result of a rotation in one sentence. `gaps` counts what it could not verify. */
export function verdictOf(
  secrets: readonly Pick<SecretRow, 'target' | 'result'>[],
  gaps: number,
): { readonly tone: 'success' | 'warning' | 'danger'; readonly text: string } {
  const headline = headlineOf(secrets);
  const has = (wanted: SecretRow['result']): boolean => secrets.some(({ result }) => result === wanted);
  if (has('accepted')) return { tone: 'danger', text: `${headline}, but a node still accepts an old value.` };
  if (has('not verified'))
    return { tone: 'warning', text: `${headline}, but not every old value could be tested everywhere.` };
  if (gaps > 0)
    return {
      tone: 'warning',
      text: `${headline}, but see ${gaps} ${gaps === 1 ? 'note' : 'notes'} under "Not verified".`,
    };
  if (has('indirect')) return { tone: 'success', text: `${headline}, and every old value is refused or out of use.` };
  return { tone: 'success', text: has('refused') ? `${headline}, and every old value is refused.` : `${headline}.` };
}

function listed(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names);
}
