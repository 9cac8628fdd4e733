import { askNodes, type Context } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Every node that holds one of the CAs runs Talos 1.9 or later. */
export function versionsSupported(context: Context): Blocker | undefined {
  return askNodes(context, ({ name, role, talos: { value } }) => {
    const [major = 0, minor = 0] = /^v?(\d+)\.(\d+)/.exec(value.version)?.slice(1).map(Number) ?? [];
    const target = context.targets.find(({ concerns }) => concerns === 'all' || role === 'controlplane');
    if (target === undefined || major > 1 || (major === 1 && minor >= 9)) return undefined;
    const message = `${name} runs Talos ${value.version}; the ${target.title} needs 1.9 or later`;
    return { reason: 'VersionUnsupported', message, subject: { node: name } };
  });
}
