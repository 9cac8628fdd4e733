/** Whether Omni manages the cluster with this endpoint. Its load balancer has a fixed address on SideroLink. */
export function isOmniEndpoint(endpoint: string | undefined): boolean {
  return URL.parse(endpoint ?? '')?.hostname === '[fdae:41e4:649b:9303::1]';
}
