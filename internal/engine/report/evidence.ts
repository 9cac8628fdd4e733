import { REQUESTED_BY_ANNOTATION, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { apidFailures } from '../../rotation/ca/stages/apid-restarted.ts';
import { oldCredentialUse } from '../../rotation/clients/report.ts';
import { replacementsOf } from '../../rotation/history/changes.ts';
import type { KeyMachine } from '../../rotation/keys/observation.ts';
import { changesSigner } from '../../rotation/keys/targets.ts';
import { leftOutNote } from '../../rotation/membership/exclusions.ts';
import type { Observation } from '../../rotation/observation.ts';
import { wallDate } from '../../rotation/wall-time.ts';
import type { Evidence } from '../../store/evidence.ts';
import { confirmationsOf } from './confirmations.ts';
import { leftOutProbes } from './left-out.ts';

/**
 * Collects an operation's details and check results for the audit report. The checks cannot be repeated later, because
 * the old keys are discarded on completion.
 */
export function evidenceOf({
  operation,
  now,
  aheadMs,
  machines,
  refusals = [],
  clients,
  accessChanges,
  join,
}: Pick<
  Observation,
  'operation' | 'now' | 'aheadMs' | 'machines' | 'refusals' | 'clients' | 'accessChanges' | 'join'
>): Evidence {
  const { metadata, spec, status } = operation;
  const [cluster] = machines.flatMap(({ talos }) => (talos.known && talos.value.cluster) || []);
  const completedAt = wallDate({ now, aheadMs });
  return {
    clusterName: cluster?.clusterName,
    // A URL may hold a password.
    endpoint: cluster?.endpoint?.replace(/\/\/[^/]*@/, '//'),
    operation: metadata.name,
    uid: metadata.uid,
    type: spec.type,
    requestedBy: metadata.annotations[REQUESTED_BY_ANNOTATION],
    confirmations: confirmationsOf(operation),
    startedAt: metadata.creationTimestamp,
    completedAt,
    replaced: replacementsOf(operation),
    nodes: machines.map(({ name, role, talos, node }) => ({
      name,
      role,
      talos: talos.known ? talos.value.version : undefined,
      kubernetes: node.known ? node.value?.kubeletVersion : undefined,
    })),
    probes: [
      ...refusals,
      ...(join?.probes ?? []),
      ...identityProof(operation, machines),
      ...leftOutProbes(operation, machines, replacementsOf(operation)),
    ],
    checks: status.keyRotation?.evidence ?? repairsOf(operation, completedAt),
    objectsRewritten: status.keyRotation?.rewrite?.done,
    oldCredentialUse: oldCredentialUse({ operation, clients }),
    accessChanges,
    externalIssuer: changesSigner(status.keyRotation?.targets ?? []) ? externalIssuerIn(machines) : undefined,
    gaps: [leftOutNote(operation) ?? [], gapsOf(operation)].flat(),
  };
}

function externalIssuerIn(machines: readonly Partial<KeyMachine>[]): string | undefined {
  return machines.map(({ keys }) => (keys?.known ? keys.value.externalIssuer : undefined)).find(Boolean);
}

function repairsOf({ status }: TalosOperation, time: string): Evidence['checks'] {
  return (status.repair?.restored ?? []).map(({ machine, targets }) => ({
    check: `Repair of ${machine}`,
    time,
    message: `restored ${targets.join(', ')}`,
  }));
}

/**
 * The audit report's entry for the old cluster identity. No service rejects an old identity, so it cannot be probed,
 * and the entry relies on what the nodes report.
 */
function identityProof({ status }: TalosOperation, machines: Observation['machines']): Evidence['probes'] {
  const target = 'cluster-identity';
  if (!status.joinRotation?.secrets.some(({ name }) => name === target)) return [];
  const leftOut = status.caRotation.leftOutNodes ?? [];
  const nodes = machines.filter(({ name }) => !leftOut.includes(name)).length;
  const which = leftOut.length === 0 ? 'node' : 'updated node';
  const place = `the config and the discovery client of each ${which}`;
  const label = `old cluster identity in ${place}`;
  const about = { what: `${label} (${nodes})`, where: `${place} (${nodes})`, label };
  return [{ target, ...about, outcome: 'indirect', message: `no ${which} uses it` }];
}

/** The workloads that had not restarted when the operation completed. */
export function staleWorkloadsGap({ status }: Pick<TalosOperation, 'status'>): string | false {
  const { total = 0, owners = [] } = status.caRotation.staleWorkloads ?? {};
  return (
    total > 0 &&
    `Workloads that were not restarted may still trust the old Kubernetes CA (${total} in total): ${owners.join(', ')}.`
  );
}

function gapsOf({ spec, status }: TalosOperation): string[] {
  const apid = apidFailures(status.caRotation.apidRestarts);
  const { retainKeys = 0, oldTokens } = spec.keyRotation ?? {};
  const retiredNodes = [...new Set(status.caRotation.retiredNodes?.map(({ name }) => name))];
  return [
    staleWorkloadsGap({ status }),
    apid !== undefined && `${apid}.`,
    retainKeys > 0 && `Previous encryption keys stay on the control planes for reading (up to ${retainKeys}).`,
    oldTokens === 'Invalidate' &&
      changesSigner(status.keyRotation?.targets ?? []) &&
      'The rotation did not wait for clients to stop using old service account tokens.',
    retiredNodes.length > 0 && `Retired nodes may still hold the old keys on disk: ${retiredNodes.join(', ')}.`,
  ].filter((gap) => gap !== false);
}
