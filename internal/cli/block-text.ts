import { adviceText, type CommandText, type Reason, type Remedy, remedyText } from '../../api/v1alpha1/index.ts';

/** The advice for a block on a terminal, in two parts. The cause goes between them. */
export interface BlockAdvice {
  /** The other remedies, which may scroll away. */
  readonly others: readonly string[];
  readonly best: string;
}

/** Splits the remedies, so that the screen ends with the best one and not with the last resort. */
export function blockAdvice(
  { reason, remedies = [] }: { readonly reason: Reason; readonly remedies?: readonly Remedy[] | undefined },
  commandText?: CommandText,
): BlockAdvice {
  const best = adviceText({ reason, remedies: remedies.slice(0, 1) }, commandText);
  const others = remedies.slice(1).map((remedy) => `  - ${remedyText(remedy, commandText)}`);
  if (others.length === 0) return { others, best };
  return {
    others: ['Other ways out, if the remedy below is not possible:', ...others, ''],
    best: `${best}\nOther ways out (${others.length}) are listed above.`,
  };
}
