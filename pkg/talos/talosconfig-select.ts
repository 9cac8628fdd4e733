import { isAbsolute, join } from 'node:path';
import type { TalosContext, Talosconfig } from './talosconfig.ts';

/**
 * The talosconfig that talosctl uses without a flag. Unlike talosctl, Ichor does not fall back to the home directory if
 * `TALOSCONFIG` names a missing file, because that could select another cluster.
 */
export function defaultTalosconfigPath(env: Readonly<Record<string, string | undefined>>, home: string): string {
  const { TALOSCONFIG, TALOS_HOME = '' } = env;
  return TALOSCONFIG || join(isAbsolute(TALOS_HOME) ? TALOS_HOME : join(home, '.talos'), 'config');
}

/** Whether a context's client certificate has the os:admin role. A context without a certificate also counts. */
export function isAdminContext({ credentials }: TalosContext): boolean {
  return credentials?.certificate.subject.includes('os:admin') ?? true;
}

/** The context that trusts one of these CA fingerprints. Prefers an admin context, then the selected one. */
export function contextTrusting(config: Talosconfig, fingerprints: readonly string[]): string | undefined {
  const rank = ([name, context]: [string, TalosContext]): number =>
    (isAdminContext(context) ? 0 : 2) + (name === config.context ? 0 : 1);
  return Object.entries(config.contexts)
    .filter(([, { trust }]) => trust.some(({ fingerprint }) => fingerprints.includes(fingerprint)))
    .sort((a, b) => rank(a) - rank(b))[0]?.[0];
}
