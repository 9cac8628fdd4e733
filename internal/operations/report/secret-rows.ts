import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { kmsUnchanged } from '../../rotation/keys/kms.ts';
import { PURGE_CHECK, scanCheck, tokensCheck } from '../../rotation/keys/purged.ts';
import type { Evidence } from '../../store/evidence.ts';

/** The checks that show whether the old value of one secret still works. */
export interface SecretRow {
  readonly target: Target;
  /**
   * `refused` only if every direct test of the old secret was refused. `rewritten` if the objects in etcd were
   * rewritten but Ichor changed no key.
   */
  readonly result: 'refused' | 'indirect' | 'accepted' | 'not verified' | 'rewritten' | 'not rotated';
  readonly how: string;
  readonly where: string;
  readonly answer: string;
}

type Finding = Omit<SecretRow, 'target'>;

const NOTHING_TRIED = { how: '', where: '', answer: '' } as const;

const HOW: Readonly<Record<Target, string>> = {
  talos: 'a client certificate from the old CA',
  kubernetes: 'an admin certificate from the old CA',
  etcd: 'a client certificate from the old CA',
  'kubernetes-aggregator': 'a front-proxy certificate from the old CA',
  'etcd-encryption': 'the old key, on stored values',
  'service-account': 'a token signed with the old key',
  'talos-token': 'a certificate request with the old token',
  'bootstrap-token': 'a request with the old token',
  'cluster-identity': 'the values that the nodes have loaded',
};

/** For each key, the checks that show that its old value is out of use, the strongest first. */
const KEY_CHECKS: Readonly<Partial<Record<Target, readonly (readonly [check: string, where: string])[]>>> = {
  'etcd-encryption': [
    [PURGE_CHECK, 'a new etcd snapshot, with old revisions and free pages'],
    [scanCheck('Remove'), 'the live objects in etcd'],
  ],
  'service-account': [[tokensCheck('Remove'), 'every API server']],
};

/** One row for each of the nine secrets. */
export function secretRows(evidence: Pick<Evidence, 'replaced' | 'probes' | 'checks'>): SecretRow[] {
  return TARGETS.map((target) => {
    const change = evidence.replaced.find((each) => each.target === target);
    const answer = target === 'etcd-encryption' ? kmsUnchanged({ evidence: evidence.checks }) : undefined;
    if (answer !== undefined) return { ...NOTHING_TRIED, target, result: 'not rotated', answer };
    // Report an unchanged fingerprint as `rewritten`. A KMS provider keeps its fingerprint whichever key it uses.
    if (change !== undefined && change.old === change.new)
      return { ...NOTHING_TRIED, ...checked(evidence, target), target, result: 'rewritten', how: '' };
    const isRotated = change !== undefined;
    const none: Finding = { ...NOTHING_TRIED, result: isRotated ? 'not verified' : 'not rotated' };
    return { target, ...((isRotated && (probed(evidence, target) ?? checked(evidence, target))) || none) };
  });
}

function probed({ probes }: Pick<Evidence, 'probes'>, target: Target): Finding | undefined {
  const own = probes.filter((probe) => probe.target === target);
  if (own.length === 0) return undefined;
  const outcomes = new Set(own.map(({ outcome }) => outcome));
  return {
    result: resultOf(outcomes),
    how: HOW[target],
    where: own.map(({ where }) => where).join(', '),
    answer: [...new Set(own.map(({ message }) => message))].join('; '),
  };
}

/** Combines the outcomes of all tests of one old secret. The worst outcome is the result. */
function resultOf(outcomes: ReadonlySet<string>): SecretRow['result'] {
  if (outcomes.has('accepted')) return 'accepted';
  if ([...outcomes].some((outcome) => outcome !== 'refused' && outcome !== 'indirect')) return 'not verified';
  return outcomes.has('indirect') ? 'indirect' : 'refused';
}

function checked({ checks }: Pick<Evidence, 'checks'>, target: Target): Finding | undefined {
  for (const [name, where] of KEY_CHECKS[target] ?? []) {
    const found = checks.find(({ check }) => check === name);
    if (found !== undefined) return { result: 'refused', how: HOW[target], where, answer: found.message };
  }
  return undefined;
}
