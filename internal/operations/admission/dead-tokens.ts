import { type TalosOperation, type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { listBootstrapTokens } from '../../../pkg/kube/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { secretsOnNode } from '../../engine/leaks/held.ts';
import { isKnown } from '../../rotation/context.ts';
import { isExcluded } from '../../rotation/membership/participation.ts';
import { someNames } from '../../rotation/names.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { ClusterView } from '../cluster-view.ts';

type Nodes = readonly MachineObservation[];
type Session = ClusterView['session'];
type Tokens = readonly (string | undefined)[];
type Refusal = { readonly message: string; readonly advice: string };

/** Why a node could not get a certificate from a new CA. A cluster that cannot be read is left to the gates. */
export async function deadTokens(
  { session }: ClusterView,
  operation: TalosOperation,
  machines: readonly MachineObservation[],
): Promise<Refusal | undefined> {
  const targets = targetsOfOperation(operation);
  const nodes = machines.filter(isKnown).filter((node) => !isExcluded(operation, node));
  const planes = nodes.filter(({ role }) => role === 'controlplane');
  const needs = (ca: Target, token: Target): boolean =>
    planes.length > 0 && targets.includes(ca) && !targets.includes(token);
  return (
    (needs('talos', 'talos-token') ? await deadTalosTokens(session, planes, nodes) : undefined) ??
    (needs('kubernetes', 'bootstrap-token') ? await deadBootstrapTokens(session, planes, nodes) : undefined)
  );
}

/** A worker's apid gets its certificate and its trust from trustd. After a reboot without them, it needs a reset. */
async function deadTalosTokens(session: Session, planes: Nodes, nodes: Nodes): Promise<Refusal | undefined> {
  const valid = await tokensOn(session, planes, 'talos-token');
  const names = valid.includes(undefined) ? '' : await holdersOfOthers(session, nodes, 'talos-token', valid);
  if (names === '') return undefined;
  return {
    message: `no control plane accepts the Talos join token of ${names}, and a worker needs it to get a certificate from the new CA`,
    advice: 'Repair that drift first. For the next step, run ichor cluster status.',
  };
}

/** When the old CA is dropped, each kubelet requests a new certificate, and by then the rotation cannot be aborted. */
async function deadBootstrapTokens(session: Session, planes: Nodes, nodes: Nodes): Promise<Refusal | undefined> {
  const listed = await session.anyKube(planes, listBootstrapTokens).catch(() => undefined);
  if (listed === undefined) return undefined;
  const valid = listed.map(({ token }) => joinFingerprints({ bootstrapToken: token })['bootstrap-token']);
  const names = await holdersOfOthers(session, nodes, 'bootstrap-token', valid);
  if (names === '') return undefined;
  return {
    message: `Kubernetes does not accept the bootstrap token of ${names}, and a kubelet needs it to get a certificate from the new CA`,
    advice:
      'Repair any drift that the status reports. If there is none, first run: ichor cluster rotate --only bootstrap-token',
  };
}

/** The nodes whose token is not among the valid ones, as text. */
async function holdersOfOthers(session: Session, nodes: Nodes, target: Target, valid: Tokens): Promise<string> {
  const held = await tokensOn(session, nodes, target);
  const others = nodes.filter((_, index) => held[index] !== undefined && !valid.includes(held[index]));
  return someNames(others.map(({ name }) => name));
}

async function tokensOn(session: Session, nodes: Nodes, target: Target): Promise<Tokens> {
  const held = await Promise.all(nodes.map((node) => secretsOnNode(session, node).catch(() => [])));
  return held.map((secrets) => secrets.find((each) => each.target === target)?.fingerprint);
}
