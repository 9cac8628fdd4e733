import type { OperationStatus, Remedy } from '../../../../api/v1alpha1/index.ts';

/** Carries a remedy out. Returns false, and does nothing, if that is impossible, such as powering on a destroyed machine. */
export type Hands = (remedy: Remedy) => Promise<boolean>;

/** A simulated operator who acts only on the remedies of a blocked operation. */
export interface Operator {
  /** Carries out the first remedy that is possible and has not been tried in this stage. False if there is none. */
  help(status: Pick<OperationStatus, 'stage' | 'reason' | 'remedies'>): Promise<boolean>;
  /** What was done, such as `reboot cp2 (RebootOverdue)`. */
  readonly deeds: readonly string[];
}

/** Advice that needs more steps than this is assumed to be a loop. */
const MOST_DEEDS = 12;

/**
 * Creates the simulated operator. With `isFrugal`, it provides a new machine only if no other remedy is left, apart
 * from an abort.
 */
export function createOperator(hands: Hands, isFrugal: boolean): Operator {
  const deeds: string[] = [];
  const tried = new Set<string>();
  const rank = (remedy: Remedy): number => {
    if (remedy.args?.[1] === 'abort') return 2;
    return Number(isFrugal && needsMachine(remedy));
  };
  return {
    deeds,
    async help({ stage, reason, remedies = [] }) {
      if (deeds.length >= MOST_DEEDS) return false;
      for (const remedy of remedies.toSorted((a, b) => rank(a) - rank(b))) {
        const attempt = `${stage} ${deedOf(remedy)}`;
        if (tried.has(attempt) || !(await hands(remedy))) continue;
        tried.add(attempt);
        deeds.push(`${deedOf(remedy)} (${reason})`);
        return true;
      }
      return false;
    },
  };
}

function needsMachine({ action, args = [] }: Remedy): boolean {
  return action === 'add-control-plane' || args.includes('--replace');
}

function deedOf({ action, node, args = [] }: Remedy): string {
  return (action === 'run' ? args : [action, node ?? '']).join(' ').trim();
}
