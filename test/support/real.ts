import { describe, it } from 'vitest';
import { usesKubernetesSource } from '../tools/packaged-kubernetes.ts';
import { ensureTools, unavailableTools } from '../tools/tools.ts';
import { HAS_LOOPBACK_RANGE, HAS_PROC } from './host.ts';
import { addInstalledPrograms, findProgram } from './programs.ts';

addInstalledPrograms();

/** What a suite on real components needs beyond Node. */
export interface RealNeeds {
  /** Names of programs in `test/tools/parts.ts`. The suite builds or fetches them on first use. */
  readonly tools?: readonly string[];
  /** Packaged programs that must be on the PATH; `.ci/install` installs them. */
  readonly programs?: readonly string[];
  /** Needs the Kubernetes that is built from source, because the packaged one is too old. */
  readonly newestKubernetes?: boolean;
  readonly root?: boolean;
  readonly linux?: boolean;
  /** Needs loopback addresses besides 127.0.0.1, as every lab does. */
  readonly loopback?: boolean;
  readonly proc?: boolean;
}

/** Lists the missing prerequisites, one sentence each, in the order in which they are checked. */
export function unmetNeeds(needs: RealNeeds): string[] {
  const unmet: string[] = [];
  if (needs.linux && process.platform !== 'linux') unmet.push(`needs Linux, this is ${process.platform}`);
  if (needs.loopback && !HAS_LOOPBACK_RANGE) unmet.push('needs all of 127.0.0.0/8, with the Kubernetes ports free');
  if (needs.proc && !HAS_PROC) unmet.push('needs /proc');
  if (needs.root && process.getuid?.() !== 0) unmet.push('needs root');
  if (needs.newestKubernetes && !usesKubernetesSource()) unmet.push('needs ICHOR_KUBERNETES=source');
  for (const { name, reason } of unavailableTools(needs.tools ?? [])) unmet.push(`needs ${name}: ${reason}`);
  for (const name of needs.programs ?? [])
    if (findProgram(name) === undefined) unmet.push(`needs ${name} on the PATH; .ci/install installs it`);
  return unmet;
}

/**
 * A suite on real components. Where something is missing its tests are reported
 * as skipped, with the reason in the name; in continuous integration that is a failure.
 */
export function describeReal(name: string, needs: RealNeeds, suite: () => void): void {
  const unmet = unmetNeeds(needs);
  if (unmet.length === 0) {
    describe(name, async () => {
      await ensureTools(needs.tools ?? []);
      suite();
    });
  } else if (process.env.CI === 'true') {
    describe(name, () => {
      it('has its prerequisites installed', () => {
        throw new Error(unmet.join('\n'));
      });
    });
  } else {
    describe.skipIf(true)(`${name} [skipped: ${unmet.join('; ')}]`, suite);
  }
}
