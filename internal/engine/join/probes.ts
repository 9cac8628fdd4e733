import type { JoinTarget } from '../../../api/v1alpha1/index.ts';
import type { JoinRotationRecord } from '../../../pkg/bundle/index.ts';
import { joinAddress } from '../../../pkg/net/index.ts';
import type { Secret, TokenProbe } from '../../../pkg/pki/index.ts';
import { TRUSTD_PORT } from '../../../pkg/talos/index.ts';
import type { MachineObservation, RefusalProof } from '../../rotation/observation.ts';
import { authoritiesOf } from '../identities.ts';
import type { ClusterState } from '../ports.ts';
import { probeBearerToken } from '../reach/bearer-probe.ts';
import type { Session } from '../session.ts';

/** The input for probing the join tokens. Every node already has the new tokens. */
export interface ProbeInput {
  readonly session: Session;
  readonly state: ClusterState;
  readonly record: JoinRotationRecord;
  /** The control planes to which the new tokens may be sent. */
  readonly planes: readonly MachineObservation[];
  /** Whether a node's own report may replace the probe of a port that this host cannot reach. */
  readonly allowIndirect: boolean;
}

interface Trial {
  readonly target: JoinTarget;
  readonly field: 'talosToken' | 'bootstrapToken';
  readonly service: string;
  /** The text to report in place of a probe result if this host cannot reach the service. */
  readonly evidence: string;
  port(node: MachineObservation): number;
  probe(input: ProbeInput, place: { host: string; port: number; token: Secret<'token'> }): Promise<TokenProbe>;
}

const TRIALS: readonly Trial[] = [
  {
    target: 'talos-token',
    field: 'talosToken',
    service: 'trustd',
    evidence: "the node's OSRootSecrets has the new token",
    port: () => TRUSTD_PORT,
    probe: ({ session, state }, place) =>
      session.connections.probeTrustd({ ...place, trust: authoritiesOf(state, 'talos') }),
  },
  {
    target: 'bootstrap-token',
    field: 'bootstrapToken',
    service: 'kube-apiserver',
    evidence: "the old token's Secret is deleted",
    port: ({ talos }) => (talos.known && talos.value.apiServerPort) || 6443,
    probe: ({ session, state }, place) =>
      probeBearerToken(session.connections, { ...place, trust: authoritiesOf(state, 'kubernetes') }),
  },
];

/** Tries the old and the new value of each token on each control plane. */
export async function probeTokens(input: ProbeInput): Promise<RefusalProof[]> {
  const { planes } = input;
  const proofs = await Promise.all(TRIALS.flatMap((trial) => planes.map((node) => tryToken(input, trial, node))));
  return proofs.filter((proof) => proof !== undefined);
}

async function tryToken(input: ProbeInput, trial: Trial, node: MachineObservation): Promise<RefusalProof | undefined> {
  const [oldToken, newToken] = [input.record.old[trial.field], input.record.new[trial.field]];
  if (oldToken === undefined || newToken === undefined) return undefined;
  const place = { host: node.address, port: trial.port(node) };
  const label = `${trial.service} of ${node.name}`;
  const where = `${label} (${joinAddress(place)})`;
  const about = { target: trial.target, what: `old token at ${where}`, where, label };
  // Check first that the new token works, because an API server that has just started refuses every bootstrap token.
  const next = await trial.probe(input, { ...place, token: newToken });
  // Treat an unclear result as unreachable if the node is only reached through another one. A different machine may
  // have answered at its address.
  const isOutOfReach = next.outcome === 'unreachable' || (next.outcome === 'unknown' && node.via !== undefined);
  if (isOutOfReach && input.allowIndirect)
    return { ...about, outcome: 'indirect', message: `not reachable from this host; ${trial.evidence}` };
  if (next.outcome === 'unreachable') return { ...about, ...next };
  if (next.outcome !== 'accepted')
    return { ...about, outcome: 'unknown', message: `the new token is not accepted: ${next.message}` };
  const old = await trial.probe(input, { ...place, token: oldToken });
  return {
    ...about,
    ...old,
    ...(old.outcome === 'refused' && { message: `${old.message}; the new token is accepted` }),
  };
}
