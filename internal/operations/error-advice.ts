import { withProxyAdvice } from '../../pkg/net/proxy-advice.ts';
import { isClockError, isValidityError, isWrongNameError } from '../../pkg/talos/errors.ts';

type LowerError = Error & { readonly kind?: unknown };

/** Advice for a failed call to a cluster. The clients that throw these errors do not know Ichor's commands. */
export function connectionAdvice(error: LowerError): string | undefined {
  return withProxyAdvice(adviceAbout(error) ?? '', error.message).trim() || undefined;
}

function adviceAbout(error: LowerError): string | undefined {
  const { name, kind } = error;
  if (name === 'KubeError' && kind === 'untrusted-server')
    return "These credentials do not trust the API server's CA. For a management cluster, check the kubeconfig. For an imported one, ichor cluster status gives the next step.";
  if (name !== 'TalosError') return undefined;
  if (isClockError(error))
    return 'Check the time on this host first, then on the node. Fix the wrong clock and try again.';
  if (isValidityError(error)) {
    return 'A certificate has expired or is not valid yet. Compare the clock of this host with talosctl -n ADDRESS time. If it is right, renew the credentials with: ichor cluster credentials';
  }
  if (isWrongNameError(error))
    return 'The CA matches this node. Change the endpoint in the talosconfig, or the names in the certificate.';
  if ('endpointAdvice' in error)
    return `Check that the control planes are running, and that this host can reach their TCP port 50000. ${error.endpointAdvice}`;
  if (kind === 'unreachable') {
    return 'Check the endpoints in the talosconfig, that the node is running, and that this host can reach its TCP port 50000.';
  }
  if (kind === 'permission') return 'Use a talosconfig with the os:admin role.';
  if (kind === 'untrusted-server') {
    return "These credentials do not trust the node's CA. They are out of date or for another cluster. If the cluster is imported, ichor cluster status gives the next step.";
  }
  if (kind === 'untrusted-client') {
    return 'The node rejected the client certificate. It has expired or predates a rotation. Unless ichor cluster status finds the bundle out of date, renew it with: ichor cluster credentials';
  }
  return undefined;
}
