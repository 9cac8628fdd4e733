/** How to reach a cluster from this host, in addition to the addresses that the cluster reports. */
export interface ClusterAccess {
  /** Talos API address (`host` or `host:port`) by Node name. The node must confirm its name on every connection. */
  readonly nodeAddresses?: Readonly<Record<string, string>> | undefined;
  /** Kubernetes API URL (`https://host:port`) to use instead of the cluster endpoint. It may be a load balancer. */
  readonly kubernetesEndpoint?: string | undefined;
  /** The server in the user's kubeconfig. Tried before the cluster endpoint. */
  readonly kubeconfigServer?: { readonly server: string; readonly serverName?: string | undefined } | undefined;
  /** `proxy-url` of the talosconfig, or `spec.proxyUrl`. It may contain a password. */
  readonly talosProxy?: string | undefined;
  /** `proxy-url` of the kubeconfig, or the Talos proxy if no kubeconfig has this cluster. It may contain a password. */
  readonly kubernetesProxy?: string | undefined;
}

/** Sends every connection through the Talos proxy. A kubeconfig that has the cluster overrides the Kubernetes half. */
export function throughProxy(talosProxy: string | undefined): ClusterAccess {
  if (talosProxy === undefined) return {};
  if (talosProxy === 'direct') return { talosProxy, kubernetesProxy: undefined };
  // This URL goes into new kubeconfigs, and kubectl accepts only the schemes http, https and socks5.
  const kubernetesProxy = talosProxy.includes('://')
    ? talosProxy.replace(/^socks5h:/i, 'socks5:')
    : `http://${talosProxy}`;
  return { talosProxy, kubernetesProxy };
}
