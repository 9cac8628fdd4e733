import { readExtraArgs } from './extra-args.ts';

const UNIT_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

/** The `shutdown-delay-duration` of kube-apiserver in a config that is known to parse, in ms. 0 if it is not set. */
export function readShutdownDelayMs(config: string): number {
  if (!/shutdown[-_]delay[-_]duration/.test(config)) return 0;
  const duration = readExtraArgs(config).apiServer.get('shutdown-delay-duration')?.at(-1) ?? '';
  const parts = [...duration.matchAll(/(\d+\.?\d*|\.\d+)([a-zµ]+)/g)];
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS[unit] ?? 0), 0);
}
