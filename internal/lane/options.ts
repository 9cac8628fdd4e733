import { STEPS } from './steps/index.ts';

/** The options that choose the steps, and the commands that power a node off and on. */
export interface LaneOptions {
  /** The steps to run. Undefined means all. */
  readonly only: readonly string[] | undefined;
  readonly powerOff: string | undefined;
  readonly powerOn: string | undefined;
}

/** Why these options are invalid, if they are. */
export function problemWith({ only, powerOff, powerOn }: LaneOptions): string | undefined {
  const ids = STEPS.map((step) => step.id);
  const unknown = only?.find((id) => !ids.includes(id));
  if (unknown !== undefined) return `unknown step "${unknown}"; valid steps: ${ids.join(', ')}`;
  return (powerOff === undefined) === (powerOn === undefined)
    ? undefined
    : '--power-off and --power-on must be used together';
}
