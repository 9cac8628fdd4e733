import { type ReactNode, useCallback } from 'react';
import type { Policy } from '../../../proto/generated/ichor/v1/policy_pb.ts';
import { api } from '../api/client.ts';
import { usePoll } from '../api/hooks.ts';
import { Empty, Figures, Page } from '../components/layout.tsx';
import { LoadedList, useNamespace } from '../components/namespace-field.tsx';
import { Paged } from '../components/paged.tsx';
import { needsAttention, PolicyCard } from './policy-card.tsx';

export function PoliciesPage(): ReactNode {
  const [namespace, field] = useNamespace(true);
  const remote = usePoll(
    useCallback((signal: AbortSignal) => api.listPolicies({ namespace }, { signal }), [namespace]),
    3_000,
  );
  return (
    <Page title="Policies" subtitle="Scheduled rotations and Active/Standby pairs" actions={field}>
      <LoadedList remote={remote} namespace={namespace} label="policies">
        {({ policies }) => <Policies namespace={namespace} policies={policies} />}
      </LoadedList>
    </Page>
  );
}

function Policies({ namespace, policies }: { namespace: string; policies: readonly Policy[] }): ReactNode {
  if (policies.length === 0)
    return (
      <Empty title={`No policies${namespace && ` in namespace ${namespace}`}`}>
        Create a RotationPolicy to rotate keys and CAs on a schedule.
      </Empty>
    );
  const total = (test: (policy: Policy) => unknown): string => policies.filter(test).length.toLocaleString('en');
  return (
    <>
      <Figures
        figures={{
          Policies: total(() => true),
          Pairs: total(({ activationPolicy }) => activationPolicy),
          'Need attention': total(needsAttention),
          Suspended: total(({ suspended }) => suspended),
        }}
      />
      <Paged
        items={policies.toSorted((a, b) => Number(needsAttention(b)) - Number(needsAttention(a)))}
        size={10}
        label="policies"
      >
        {(page) => page.map((policy) => <PolicyCard key={`${policy.namespace}/${policy.name}`} policy={policy} />)}
      </Paged>
    </>
  );
}
