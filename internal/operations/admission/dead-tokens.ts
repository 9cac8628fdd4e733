import { type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { listBootstrapTokens } from '../../../pkg/kube/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { secretsOnNode } from '../../engine/leaks/held.ts';
import { isKnown } from '../../rotation/context.ts';
import { isExcluded } from '../../rotation/membership/participation.ts';
import { someNames } from '../../rotation/names.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand, toRotate } from './steps.ts';

type Nodes = readonly MachineObservation[];
type Session = ClusterView['session'];
type Tokens = readonly (string | undefined)[];

/**
 * Refuses a CA rotation if a node has an invalid token, and so could not get a certificate from the new CA. Read errors
 * cause no refusal here, because the health gates report them.
 */
export async function deadTokens(facts: Facts, { operation, machines }: Observation): Promise<Refusal | undefined> {
  const { session } = facts.view;
  const targets = targetsOfOperation(operation);
  const nodes = machines.filter(isKnown).filter((node) => !isExcluded(operation, node));
  const planes = nodes.filter(({ role }) => role === 'controlplane');
  const needs = (ca: Target, token: Target): boolean =>
    planes.length > 0 && targets.includes(ca) && !targets.includes(token);
  return (
    (needs('talos', 'talos-token') ? await deadTalosTokens(session, planes, nodes) : undefined) ??
    (needs('kubernetes', 'bootstrap-token') ? await deadBootstrapTokens(facts, planes, nodes) : undefined)
  );
}

/**
 * Refuses if no control plane accepts a node's Talos token. A worker's apid needs the token to get its certificate and
 * trusted CAs from trustd. A worker that reboots and cannot get them needs a reset.
 */
async function deadTalosTokens(session: Session, planes: Nodes, nodes: Nodes): Promise<Refusal | undefined> {
  const valid = await tokensOn(session, planes, 'talos-token');
  const names = valid.includes(undefined) ? '' : await holdersOfOthers(session, nodes, 'talos-token', valid);
  if (names === '') return undefined;
  return {
    reason: 'ForeignConfiguration',
    message: `no control plane accepts the Talos join token of ${names}, and a worker needs it to get a certificate from the new CA`,
    first: [byHand('Give such a node a config generated from the current bundle.')],
  };
}

/**
 * Refuses if Kubernetes does not accept a node's bootstrap token. Each kubelet needs the token to request a new
 * certificate when the old CA is dropped, and by then the rotation cannot be aborted.
 */
async function deadBootstrapTokens(facts: Facts, planes: Nodes, nodes: Nodes): Promise<Refusal | undefined> {
  const { session } = facts.view;
  const listed = await session.anyKube(planes, listBootstrapTokens).catch(() => undefined);
  if (listed === undefined) return undefined;
  const valid = listed.map(({ token }) => joinFingerprints({ bootstrapToken: token })['bootstrap-token']);
  const names = await holdersOfOthers(session, nodes, 'bootstrap-token', valid);
  if (names === '') return undefined;
  return {
    reason: 'ForeignConfiguration',
    message: `Kubernetes does not accept the bootstrap token of ${names}, and a kubelet needs it to get a certificate from the new CA`,
    first: [toRotate(facts, 'First replace the bootstrap token.', { targets: ['bootstrap-token'] })],
  };
}

/** Lists, as text, the nodes whose token is not a valid one. */
async function holdersOfOthers(session: Session, nodes: Nodes, target: Target, valid: Tokens): Promise<string> {
  const held = await tokensOn(session, nodes, target);
  const others = nodes.filter((_, index) => held[index] !== undefined && !valid.includes(held[index]));
  return someNames(others.map(({ name }) => name));
}

async function tokensOn(session: Session, nodes: Nodes, target: Target): Promise<Tokens> {
  const held = await Promise.all(nodes.map((node) => secretsOnNode(session, node).catch(() => [])));
  return held.map((secrets) => secrets.find((each) => each.target === target)?.fingerprint);
}
