// Tests on real clusters use the same traffic generator as the demo.
export * from '../../internal/demo/traffic.ts';

/**
 * The timeout for one client attempt in the test suites, in milliseconds. It is long because two clusters share the
 * processors, and a delay that the other cluster causes is not Ichor's fault. The delays are printed.
 */
export const BUSY_ATTEMPT_MS = 10_000;
