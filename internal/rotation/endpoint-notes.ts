import { anyTarget, type Context, controlPlanes, isKnown } from './context.ts';
import { type Note, notes } from './notes.ts';
import { KUBEPRISM_RETURN_MS } from './stop-first.ts';

/** What a plan that restarts API servers says about the cluster endpoint. */
export function endpointNotes(context: Context, restarts: number): Note[] {
  const planes = controlPlanes(context).filter(isKnown);
  if (planes.length < 2 || restarts === 0) return [];
  const sharing = planes.map(({ talos }) => talos.value).filter(({ virtualIp }) => virtualIp !== undefined);
  const endpoint = planes.find(({ talos }) => talos.value.isClusterEndpoint);
  return [
    ...notes(
      'check',
      context.observation.operation.spec.rotation?.compromised &&
        sharing.some(({ virtualIp }) => virtualIp?.usesCloudApi) &&
        "The virtual IP moves through your cloud provider's API. If you have revoked the token for it, put a new one in the config of every control plane first, or the address is lost at its first move.",
    ),
    ...notes(
      'interruption',
      anyTarget(context, (ca) => ca.restartsKubelet) &&
        sharing.some(({ usesServerTlsBootstrap }) => usesServerTlsBootstrap) &&
        "With serverTLSBootstrap, Talos cannot move the virtual IP from Issuing until Dropping. The address stays, and refuses connections while its holder's API server restarts.",
      endpoint &&
        `The cluster endpoint is ${endpoint.name} itself, so Ichor stops an API server only when another has been ready for ${KUBEPRISM_RETURN_MS / 1_000} s. That keeps KubePrism connected, and is not in the estimate.`,
    ),
  ];
}
