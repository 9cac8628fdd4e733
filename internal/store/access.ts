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
  /** The file or field that sets each proxy, for messages. */
  readonly talosProxySource?: string | undefined;
  readonly kubernetesProxySource?: string | undefined;
}

/** Sends every connection through one proxy, which `source` sets. */
export function throughProxy(
  url: string | undefined,
  source: string,
  kubernetesProxySource: string = source,
): ClusterAccess {
  if (url === undefined) return {};
  if (url === 'direct') return { talosProxy: url, kubernetesProxy: undefined };
  // This URL goes into new credentials, and talosctl and kubectl accept only the schemes http, https and socks5.
  const proxy = url.includes('://') ? url.replace(/^socks5h:/i, 'socks5:') : `http://${url}`;
  return { talosProxy: proxy, kubernetesProxy: proxy, talosProxySource: source, kubernetesProxySource };
}

/** The same for the proxy of a talosconfig. A kubeconfig that has the cluster overrides the Kubernetes half. */
export function throughTalosProxy(url: string | undefined, talosconfig: string): ClusterAccess {
  const wayOut = 'to bypass it for Kubernetes, get a kubeconfig without a proxy from talosctl -n ADDRESS kubeconfig';
  return throughProxy(url, talosconfig, `${talosconfig}; ${wayOut}`);
}
