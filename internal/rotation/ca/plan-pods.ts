import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { anyTarget, type Context } from '../context.ts';
import { drainsNodes } from '../reboot/drain-policy.ts';

const RESTARTS: Readonly<Record<OperationSpec['restartWorkloads'], string>> = {
  System:
    'Ichor restarts kube-proxy, the CNI, DNS and CSR approvers. Any other pod that reads ca.crt only at startup loses API access in Issuing unless it is restarted. Use --restart-workloads to restart all workloads (recommended).',
  Rolling: 'Ichor restarts every Deployment, StatefulSet and DaemonSet that mounts ca.crt, networking and DNS first.',
  Wait: 'Ichor restarts no workloads. After the hand-off it waits until you have restarted all of them.',
  Never:
    'Ichor restarts no workloads. A pod that reads ca.crt only at startup loses API access in Issuing unless it is restarted. That includes most builds of kube-proxy, the CNI and DNS.',
};

const WITH_BUNDLE =
  'Ichor writes both Kubernetes CAs to kube-root-ca.crt in every namespace, and keeps them there with the ValidatingAdmissionPolicy ichor-root-ca-bundle until the rotation ends. Use --root-ca-bundle skip to opt out.';

const WITHOUT_BUNDLE =
  'In Issuing, every pod loses API access until it reads the new ca.crt: about a minute if it reloads the file, otherwise until it restarts. Restarts begin as soon as the control planes issue from the new CA, after the point of no return.';

const WITHOUT_DRAIN =
  'Control planes reboot without a cordon or drain, so their pods stop regardless of disruption budgets. Use --drain always to drain them.';

/** What the rotation does to pods. */
export function podWarnings(context: Context): string[] {
  const { observation } = context;
  const changesRootCa = anyTarget(context, (target) => target.needs.Pending?.includes('rootCaBundle') === true);
  return [
    ...(changesRootCa ? [bundleWarning(context), RESTARTS[observation.operation.spec.restartWorkloads]] : []),
    ...(anyTarget(context, (target) => target.rolled) && !drainsNodes(observation) ? [WITHOUT_DRAIN] : []),
  ];
}

function bundleWarning({ observation }: Context): string {
  if (observation.operation.spec.rootCaBundle === 'Skip') return `The root CA bundle is turned off. ${WITHOUT_BUNDLE}`;
  const reading = observation.kubernetes.rootCaBundle;
  return reading?.known && reading.value.policy === 'unsupported'
    ? `This cluster has no ValidatingAdmissionPolicy API (Kubernetes 1.30 or later), so pods cannot be given both CAs. ${WITHOUT_BUNDLE}`
    : WITH_BUNDLE;
}
