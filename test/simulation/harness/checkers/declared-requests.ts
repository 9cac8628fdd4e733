import type { Checker } from '../run.ts';

/** Every request that a rotation makes to Kubernetes. The minimal permissions are derived from this list. */
const DECLARED: readonly RegExp[] = [
  /^GET \/readyz$/,
  /^GET \/api\/v1\/(nodes|pods|namespaces|configmaps)$/,
  /^(GET|PATCH) \/api\/v1\/nodes\/[^/]+$/,
  /^GET \/api\/v1\/namespaces\/default$/,
  /^(GET|PATCH) \/apis\/discovery\.k8s\.io\/v1\/namespaces\/default\/endpointslices\/kubernetes$/,
  /^GET \/api\/v1\/namespaces\/[^/]+\/pods(\/[^/]+)?$/,
  /^PATCH \/api\/v1\/namespaces\/[^/]+\/pods\/[^/]+$/,
  /^POST \/api\/v1\/namespaces\/[^/]+\/pods\/[^/]+\/eviction$/,
  /^GET \/apis\/coordination\.k8s\.io\/v1\/namespaces\/kube-node-lease\/leases$/,
  /^GET \/apis\/coordination\.k8s\.io\/v1\/namespaces\/kube-system\/leases\/kube-(controller-manager|scheduler)$/,
  /^(GET|DELETE) \/api\/v1\/namespaces\/kube-system\/configmaps\/extension-apiserver-authentication$/,
  /^(GET|PUT) \/api\/v1\/namespaces\/kube-system\/configmaps\/ichor-(leaked-secrets|history)$/,
  /^POST \/api\/v1\/namespaces\/kube-system\/configmaps$/,
  /^GET \/apis\/apps\/v1\/(replicasets|deployments|daemonsets|statefulsets)$/,
  /^(GET|PATCH) \/apis\/apps\/v1\/namespaces\/[^/]+\/(deployments|daemonsets|statefulsets)\/[^/]+$/,
  /^POST \/api\/v1\/namespaces\/[^/]+\/pods(\/[^/]+\/eviction)? \(dry run\)$/,
  /^GET \/apis\/apps\/v1\/namespaces\/[^/]+\/replicasets\/[^/]+$/,
  /^GET \/apis\/rbac\.authorization\.k8s\.io\/v1\/(cluster)?role(binding)?s$/,
  /^GET \/apis\/certificates\.k8s\.io\/v1\/certificatesigningrequests$/,
  /^GET \/apis\/talos\.dev\/v1alpha1\/serviceaccounts$/,
  /^GET \/apis\/policy\/v1\/namespaces\/[^/]+\/poddisruptionbudgets$/,
  /^GET \/apis\/apps\/v1\/namespaces\/[^/]+\/replicasets$/,
  /^PATCH \/api\/v1\/namespaces\/[^/]+\/configmaps\/kube-root-ca\.crt$/,
  /^POST \/apis\/admissionregistration\.k8s\.io\/v1\/validatingadmissionpolic(ies|ybindings)$/,
  /^(GET|PATCH|DELETE) \/apis\/admissionregistration\.k8s\.io\/v1\/validatingadmissionpolic(ies|ybindings)\/ichor-root-ca-bundle$/,
  /^GET \/apis\/policy\/v1\/poddisruptionbudgets$/,
  /^GET \/apis\/ceph\.rook\.io\/v1\/cephclusters$/,
  /^GET \/apis\/longhorn\.io\/v1beta2\/volumes$/,
  /^GET \/apis\/tuppr\.home-operations\.com\/v1alpha1\/(talos|kubernetes)upgrades$/,
  /^GET \/apis\/upgrade\.cattle\.io\/v1\/plans$/,
];

/** After a leak, the access list looks for bootstrap tokens and token Secrets. */
const AFTER_LEAK: readonly string[] = ['GET /api/v1/namespaces/kube-system/secrets', 'GET /api/v1/secrets'];

/**
 * Checks invariant S22: Ichor reads and writes nothing outside the declared set. In particular it uses no Secret of the
 * cluster, except for the access list, one that a talos.dev ServiceAccount names and one that a pod needs. These runs
 * have neither of the last two.
 */
export function declaredRequests(): Checker {
  let seen = 0;
  return {
    property: 'S22 no deputy',
    check({ faults, operation }) {
      const { requests } = faults.log;
      if (requests.size === seen) return undefined;
      seen = requests.size;
      const retired = operation?.spec.retiredNodes?.map(({ name }) => `DELETE /api/v1/nodes/${name}`) ?? [];
      const allowed = [...retired, ...(operation?.spec.rotation?.compromised ? AFTER_LEAK : [])];
      const other = [...requests].find(
        (request) => !allowed.includes(request) && !DECLARED.some((each) => each.test(request)),
      );
      return other === undefined ? undefined : `${other} was asked for, which is not declared`;
    },
  };
}
