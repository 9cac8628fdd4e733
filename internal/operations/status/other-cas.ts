import { CA_TARGETS, type CaTarget } from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { isKnown, type KnownMachine } from '../../rotation/context.ts';
import { someNames } from '../../rotation/names.ts';
import type { Observation } from '../../rotation/observation.ts';
import { AFTER_TALOSCTL } from '../../rotation/remedies/remedy.ts';
import { trustedBy } from '../completion.ts';

type Nodes = Pick<Observation, 'machines' | 'machinesIncomplete'>;

/** For each target, whether what a node signs with and serves is known to come from the CA `own`. */
const RUNS_ON: Readonly<Record<CaTarget, (node: KnownMachine, own: string) => boolean>> = {
  talos: ({ talos: { value } }, own) => (value.pki.talosIssuing ?? own) === own && value.pki.apidIssuer === own,
  // An API server answers Ichor only if it serves a certificate from the bundle's CA.
  kubernetes: ({ role, talos, apiServer }, own) =>
    role === 'worker' ||
    (talos.value.pki.kubernetesIssuing === own && apiServer?.known === true && apiServer.value.ready),
  etcd: ({ role, talos }, own) => role === 'worker' || talos.value.pki.etcdLeafIssuer === own,
  'kubernetes-aggregator': ({ talos }, own) => (talos.value.pki.aggregatorIssuing ?? own) === own,
};

/**
 * One line for each CA that nodes trust beside the bundle's, as after a rotation by hand that stopped early. It is no
 * drift, because the owner may have added it on purpose. Not for use during a rotation, which has such CAs of its own.
 */
export function otherCaLines(nodes: Nodes, bundle: SecretsBundle): string[] {
  const known = nodes.machines.filter(isKnown);
  return CA_TARGETS.flatMap((target) => {
    const own = caOf(bundle, target).certificate.fingerprint;
    const trusts = ({ talos: { value } }: KnownMachine): readonly string[] =>
      ['Foreign', 'NotConcerned'].includes(value.standing[target].stage) ? [] : trustedBy(value.pki, target);
    const others = new Set(known.flatMap(trusts).filter((each) => each !== own));
    const doubt = whyNeeded(nodes, target, own);
    return [...others].map((fingerprint) => {
      const trusting = known.filter((each) => trusts(each).includes(fingerprint));
      const found = `Also trusted by ${namesOf(trusting)}: the ${target} CA ${shortFingerprint(fingerprint)}, which is not in the bundle.`;
      return `${found} ${doubt === undefined ? removal(target, trusting) : `Keep it for now, because ${doubt}`}`;
    });
  });
}

/** Why a CA other than `own` may be in use. Nothing if every node was read, and runs on `own`. */
function whyNeeded({ machines, machinesIncomplete }: Nodes, target: CaTarget, own: string): string | undefined {
  const known = machines.filter(isKnown);
  const drifted = known.filter(({ talos }) => talos.value.standing[target].stage === 'Foreign');
  if (drifted.length > 0) return `${namesOf(drifted)} may use it. ${AFTER_TALOSCTL}`;
  const unread = machines.filter((each) => !isKnown(each));
  if (unread.length > 0) return `${namesOf(unread)} could not be read.`;
  if (machinesIncomplete !== undefined) return 'the list of nodes may be incomplete.';
  const serving = known.filter((each) => !RUNS_ON[target](each, own));
  return serving.length > 0 ? `${namesOf(serving)} may still serve a certificate from it.` : undefined;
}

/**
 * A kubelet keeps its client certificate until its own node drops the CA, so workers drop a Kubernetes CA first. A
 * worker's apid copies the trust list of a control plane, so control planes drop a Talos CA first.
 */
function removal(target: CaTarget, trusting: readonly KnownMachine[]): string {
  const workers = trusting.filter(({ role }) => role === 'worker');
  const planes = trusting.filter(({ role }) => role !== 'worker');
  const groups = (target === 'kubernetes' ? [workers, planes] : [planes, workers]).filter((each) => each.length > 0);
  const order = groups.map(namesOf).join(', and then from ');
  const care =
    target === 'etcd'
      ? 'It is in acceptedCAs of EtcdCAConfig. Each change restarts etcd, so change one node at a time, and wait until etcd is healthy. '
      : '';
  return `${care}If it is not needed, remove it from ${order}, starting with: talosctl edit machineconfig -n ${groups[0]?.[0]?.address}`;
}

function namesOf(nodes: readonly { readonly name: string }[]): string {
  return someNames(nodes.map(({ name }) => name));
}
