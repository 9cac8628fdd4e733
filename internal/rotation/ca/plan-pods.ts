import { type RestartPolicy, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { anyTarget, type Context } from '../context.ts';
import { type Draft, type Note, notes, type Rank } from '../notes.ts';

const RESTARTS: Readonly<Record<RestartPolicy, readonly [Rank, string]>> = {
  System: [
    'background',
    'Ichor restarts kube-proxy, the CNI, DNS and CSR approvers. Any other pod that reads ca.crt only at startup loses API access in Issuing unless it is restarted.',
  ],
  Needed: ['background', 'Ichor restarts the workloads that may use the Kubernetes API, networking and DNS first.'],
  Rolling: [
    'background',
    'Ichor restarts every Deployment, StatefulSet and DaemonSet that mounts ca.crt, except storage daemons, with networking and DNS first.',
  ],
  Wait: ['check', 'Ichor restarts no workloads. After the hand-off it waits until you have restarted all of them.'],
  Never: [
    'risk',
    'Ichor restarts no workloads. A pod that reads ca.crt only at startup loses API access in Issuing unless it is restarted. That includes most builds of kube-proxy, the CNI and DNS.',
  ],
};

const WITH_BUNDLE: Draft = [
  'Ichor writes both Kubernetes CAs to kube-root-ca.crt in every namespace, and keeps them there with the ValidatingAdmissionPolicy ichor-root-ca-bundle until the rotation ends.',
  'Use --root-ca-bundle skip to opt out.',
];

const WITHOUT_BUNDLE =
  'In Issuing, every pod loses API access until it reads the new ca.crt: up to seven minutes if it reloads the file as client-go 1.36 does, otherwise until it restarts. Restarts begin as soon as the control planes issue from the new CA, after the point of no return.';

const RESTARTS_AGAIN =
  'Talos 1.15 and later give pods the leaked CA until Dropping, so there the restarts are repeated afterwards.';

/** What the rotation does to pods. */
export function podNotes(context: Context): Note[] {
  const { observation } = context;
  const changesRootCa = anyTarget(context, (target) => target.needs.Pending?.includes('rootCaBundle') === true);
  return changesRootCa
    ? [...bundleNotes(context), ...notes(...RESTARTS[restartPolicyOf(observation.operation.spec)])]
    : [];
}

function bundleNotes({ observation }: Context): Note[] {
  const { rootCaBundle, rotation } = observation.operation.spec;
  const cost = rotation?.compromised ? `${WITHOUT_BUNDLE} ${RESTARTS_AGAIN}` : WITHOUT_BUNDLE;
  if (rootCaBundle === 'Skip') return notes('risk', `The root CA bundle is turned off. ${cost}`);
  const reading = observation.kubernetes.rootCaBundle;
  return reading?.known && reading.value.policy === 'unsupported'
    ? notes(
        'risk',
        `This cluster has no ValidatingAdmissionPolicy API (Kubernetes 1.30 or later), so pods cannot be given both CAs. ${cost}`,
      )
    : notes('background', WITH_BUNDLE);
}
