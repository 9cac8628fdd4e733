/**
 * A control plane patch that turns on kube-proxy, so that Service addresses work. Every node uses the same pod subnet,
 * so traffic to a Service is masqueraded, and a backend must be on the client's node or on the host network.
 */
export const KUBE_PROXY_PATCH: string = `apiVersion: v1alpha1
kind: KubeProxyConfig
enabled: true
config:
  nftables:
    masqueradeAll: true
`;
