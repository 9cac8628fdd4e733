import { sourceName, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { TALOS_FEATURES, talosHas } from '../../../pkg/machineconfig/talos-versions.ts';
import { keyFamily } from '../../../pkg/pki/index.ts';
import { isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import type { Observation } from '../observation.ts';
import { mlDsaProblems } from './ml-dsa.ts';
import type { SourceProblem, SourceReading } from './model.ts';
import { changesTalosKeyType } from './targets.ts';

/** The tolerance for comparing clocks. A kubelet's Lease shows a node's clock to about ten seconds. */
const CLOCK_RESOLUTION_MS = 15_000;

/** Why the operation cannot start with its source bundle. */
export function sourceIsUsable(observation: Observation): Blocker | undefined {
  const { source, operation } = observation;
  if (source === undefined) return undefined;
  if (!source.known) return { reason: 'SourceRefused', message: source.message };
  const targets = targetsOfOperation(operation);
  const { problems } = source.value;
  const found = [
    ...problems,
    ...clockProblems(observation, source.value),
    ...mlDsaProblems(observation, source.value),
    ...versionProblems(observation, source.value),
  ].find(({ target, refusesBundle }) => refusesBundle || targets.includes(target));
  return (
    found && {
      reason: 'SourceRefused',
      message: `${sourceName(operation.spec.rotation?.to)}: ${found.field}: ${found.problem}`,
    }
  );
}

/**
 * Finds the CAs of the source bundle that are not yet valid on a node or on this host. talosctl does not backdate its
 * CAs, so this happens where a clock is behind.
 */
function clockProblems({ machines, now }: Observation, { cas }: SourceReading): SourceProblem[] {
  const clocks = [
    ...machines.flatMap(({ name, node }) =>
      node.known && node.value ? { name, time: now + node.value.clockAheadMs } : [],
    ),
    { name: 'this host', time: now },
  ];
  return cas.flatMap(({ target, field, new: { notBefore } }) => {
    const late = clocks.find(({ time }) => time + CLOCK_RESOLUTION_MS < notBefore);
    if (late === undefined) return [];
    const problem = `is not valid before ${new Date(notBefore).toISOString()}, which the clock of ${late.name} has not reached`;
    return { target, field, problem };
  });
}

function versionProblems({ machines }: Observation, { cas, pkcs8 }: SourceReading): SourceProblem[] {
  const talos = cas.find(changesTalosKeyType);
  return machines.filter(isKnown).flatMap(({ name, role, talos: { value } }) => {
    if (talosHas(value.version, 'anyKeyType')) return [];
    const { since, patch } = TALOS_FEATURES.anyKeyType;
    const needs = `needs Talos 1.${since}.${patch} or later, and ${name} runs ${value.version}`;
    const keys = pkcs8.map((key) => ({ ...key, problem: `is labelled PRIVATE KEY (PKCS #8), which ${needs}` }));
    return [
      ...(role === 'controlplane' ? keys : []),
      ...(talos && keyFamily(talos.new) !== 'Ed25519'
        ? [{ target: talos.target, field: talos.field, problem: `has an ${talos.new.algorithm} key, which ${needs}` }]
        : []),
    ];
  });
}
