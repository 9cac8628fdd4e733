import { TALOS_FEATURES, talosHas } from '../../../pkg/machineconfig/talos-versions.ts';
import { isMlDsa } from '../../../pkg/pki/index.ts';
import { isKnown } from '../context.ts';
import { someNames } from '../names.ts';
import type { Observation } from '../observation.ts';
import type { SourceCa, SourceProblem, SourceReading } from './model.ts';
import { isTalosCa } from './targets.ts';

/** Whether this is the Talos CA, and the source gives it its first ML-DSA key. */
export function introducesMlDsa(ca: SourceCa): boolean {
  return isTalosCa(ca) && isMlDsa(ca.new.algorithm) && !isMlDsa(ca.old.algorithm);
}

/** Why the Talos CA cannot take the source's ML-DSA key now. */
export function mlDsaProblems(observation: Observation, { cas }: SourceReading): SourceProblem[] {
  const ca = cas.find(introducesMlDsa);
  const why = ca && versionProblem(observation);
  if (ca === undefined || why === undefined) return [];
  return [{ target: ca.target, field: ca.field, problem: `has an ${ca.new.algorithm} key, ${why}` }];
}

function versionProblem({ machines, machinesIncomplete, unlisted }: Observation): string | undefined {
  const needs = `which needs Talos 1.${TALOS_FEATURES.mlDsa.since} or later on every node`;
  const old = machines.filter(isKnown).find(({ talos }) => !talosHas(talos.value.version, 'mlDsa'));
  if (old !== undefined) return `${needs}, and ${old.name} runs ${old.talos.value.version}`;
  const withoutNode = unlisted?.known ? unlisted.value.filter(({ answers }) => answers) : [];
  const unread = [...machines.filter((machine) => !isKnown(machine)), ...withoutNode].map(({ name }) => name);
  if (unread.length > 0) return `${needs}, and ${someNames(unread)} could not be read`;
  return machinesIncomplete === undefined ? undefined : `${needs}, and some may be missing: ${machinesIncomplete}`;
}
