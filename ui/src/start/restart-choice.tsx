import { type ReactNode, useState } from 'react';
import { Checkbox } from '../components/controls.tsx';

/**
 * The restart policy, and the boxes that choose it. It starts as the default of a request that names none: `Needed`, or
 * `Rolling` after a leak. Unticking a box returns to the choice from before it was ticked.
 */
export function useRestartChoice(isLeak: boolean): [policy: 'System' | 'Needed' | 'Rolling', boxes: ReactNode] {
  const [wantsNeeded, setWantsNeeded] = useState(true);
  const usual = useState(false);
  const afterLeak = useState(true);
  const [restartsAll, setRestartsAll] = isLeak ? afterLeak : usual;
  // A leak response cannot restart only networking and DNS.
  const otherwise = isLeak || wantsNeeded ? 'Needed' : 'System';
  const policy = restartsAll ? 'Rolling' : otherwise;
  const boxes = (
    <>
      <Checkbox
        title="Restart the workloads that need it"
        description={
          isLeak
            ? "Leaves those that never call the Kubernetes API, and an operator's workloads."
            : 'Recommended. Leaves those that never call the Kubernetes API. Without this, Ichor restarts only networking and DNS.'
        }
        isSelected={policy === 'Needed'}
        onChange={(isSelected) => {
          setRestartsAll(isLeak && !isSelected);
          if (!isLeak) setWantsNeeded(isSelected);
        }}
      />
      <Checkbox
        title="Restart all affected workloads"
        description={`${isLeak ? 'Recommended. ' : ''}Every workload that mounts the CA or a token, except storage daemons.`}
        isSelected={restartsAll}
        onChange={setRestartsAll}
      />
    </>
  );
  return [policy, boxes];
}
