import { askNodes, type Context, firstAnswer } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** Every node runs a Talos version that can rotate every target. */
export function versionsSupported(context: Context): Blocker | undefined {
  return askNodes(context, ({ name, role, talos: { value } }) =>
    firstAnswer(context.targets, ({ concerns, title, tooOld, minimumTalos: [wantedMajor, wantedMinor] }) => {
      const [major, minor] = parseVersion(value.version);
      const isEnough = major > wantedMajor || (major === wantedMajor && minor >= wantedMinor);
      if (isEnough || (concerns === 'controlplane' && role === 'worker')) return undefined;
      const message = `${name} runs Talos ${value.version}; the ${title} needs ${wantedMajor}.${wantedMinor} or later`;
      return { reason: tooOld, message };
    }),
  );
}

function parseVersion(version: string): [number, number] {
  const match = /^v?(\d+)\.(\d+)/.exec(version);
  return match === null ? [0, 0] : [Number(match[1]), Number(match[2])];
}
