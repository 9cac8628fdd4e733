/** How to reach a cluster from this host, in addition to the addresses that the cluster reports. */
export interface ClusterAccess {
  /** Talos API address (`host` or `host:port`) by Node name. The node must confirm its name on every connection. */
  readonly nodeAddresses?: Readonly<Record<string, string>> | undefined;
  /** Kubernetes API URL (`https://host:port`) to use instead of the cluster endpoint. It may be a load balancer. */
  readonly kubernetesEndpoint?: string | undefined;
  /** The server in the user's kubeconfig. Tried before the cluster endpoint. */
  readonly kubeconfigServer?: { readonly server: string; readonly serverName?: string | undefined } | undefined;
  /** `proxy-url` of the talosconfig. It may contain a password. */
  readonly talosProxy?: string | undefined;
  /** `proxy-url` of the kubeconfig. It may contain a password. */
  readonly kubernetesProxy?: string | undefined;
}
