import { afterControlPlanes, duringReboots } from '../stages/alongside.ts';
import { authenticationReset } from '../stages/authentication-reset.ts';
import { oldRootCaGone, oldRootCaStayedOut, oldRootCaWithdrawn } from '../stages/old-root-ca-withdrawn.ts';
import { rootCaBundled, rootCaBundledEarly, rootCaBundleRemoved, rootCaProjected } from '../stages/root-ca-bundle.ts';
import { rootCaPublished } from '../stages/root-ca-published.ts';
import { workloadsListed } from '../stages/workloads-listed.ts';
import { workloadsRestarted } from '../stages/workloads-restarted.ts';
import { proveAccepted, proveIssuing, type TargetDescriptor } from './descriptor.ts';

/**
 * The Kubernetes API CA. Static pods and kubelets restart in every stage. A kubelet requests a new client certificate
 * only when it drops the old CA (docs/development/talos-observed.md), so workers drop it first.
 */
export const kubernetes: TargetDescriptor = {
  name: 'kubernetes',
  title: 'Kubernetes API CA',
  fields: 'cluster.ca and cluster.acceptedCAs (or KubeAPIServerCAConfig)',
  concerns: 'all',
  handOff: true,
  credentialFile: 'kubeconfig',
  restartsApiServer: true,
  restartsKubelet: true,
  readAtStart: false,
  restartsServiceAccountController: true,
  workersDropFirst: true,
  prove: (input) =>
    (input.role === 'controlplane'
      ? (proveAccepted('kube-apiserver', input.pki.kubernetesAccepted, input) ??
        proveIssuing('the Kubernetes API', input.pki.kubernetesIssuing, input))
      : undefined) ?? proveAccepted('the kubelet', input.pki.kubeletAccepted, input),
  accepted: (pki) => pki.kubernetesAccepted,
  shown: (pki) => [pki.kubernetesIssuing],
  issuing: (pki) => pki.kubernetesIssuing,
  published: 'client',
  notes: [],
  needs: {
    Pending: ['rootCaBundle'],
    Accepting: ['rootCaBundle', 'stalePods'],
    AwaitingCredentials: ['rootCaBundle', 'stalePods'],
    Issuing: ['rootCaBundle', 'rootCa', 'stalePods'],
    Dropping: ['controllerManager', 'authentication'],
    Finalizing: ['rootCaBundle', 'stalePods', 'authentication'],
  },
  settle: {
    Accepting: [rootCaBundled, workloadsRestarted],
    AwaitingCredentials: [rootCaBundled, workloadsRestarted, rootCaProjected],
    Issuing: [rootCaBundled, rootCaPublished, oldRootCaGone, workloadsRestarted, oldRootCaWithdrawn, workloadsListed],
    // The root CA bundle stays through Dropping: until then kubelets may serve certificates from the old CA, and after a
    // leak the controller manager may publish it.
    Finalizing: [oldRootCaStayedOut, workloadsListed, rootCaBundleRemoved, authenticationReset],
  },
  alongside: {
    Accepting: [rootCaBundledEarly],
    AwaitingCredentials: [rootCaBundledEarly, workloadsListed],
    // Without the root CA bundle, pods lose API access once the control planes serve the new CA. So workloads restart
    // then, without waiting for the workers.
    Issuing: [
      rootCaBundledEarly,
      afterControlPlanes(rootCaPublished),
      afterControlPlanes(oldRootCaGone),
      afterControlPlanes(workloadsRestarted),
    ],
    Dropping: [duringReboots(authenticationReset)],
  },
};
