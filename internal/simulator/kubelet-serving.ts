import { later } from './later.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** The kubelet setting with which it requests its serving certificate from the cluster. */
export const SERVER_TLS_BOOTSTRAP = 'serverTLSBootstrap: true';

/**
 * Simulates Talos connecting to a kubelet to read static pod status. This works if the kubelet's serving certificate is
 * self-signed or from the issuing Kubernetes CA, but not if its CA is only in `acceptedCAs`. The kubelet requests a new
 * certificate only once it no longer trusts the CA of its current one.
 */
export function connectToKubelet(world: World, machine: SimMachine): void {
  const { kubelet } = machine;
  const isSigned = machine.config.includes(SERVER_TLS_BOOTSTRAP);
  if (!isSigned || !kubelet.trust.some((ca) => ca === kubelet.servingIssuer)) kubelet.servingIssuer = undefined;
  const issuing = machine.taken.kubernetes?.issuing.fingerprint;
  kubelet.hasPodStatus = !isSigned || (issuing !== undefined && kubelet.servingIssuer === issuing);
  if (isSigned && kubelet.servingIssuer === undefined) requestCertificate(world, machine, kubelet.instance);
}

/**
 * Simulates a kubelet's CSR for a serving certificate. It is approved at once if the kubelet has a client certificate.
 */
function requestCertificate(world: World, machine: SimMachine, instance: number): void {
  const { kubelet } = machine;
  later(world, machine, [1_000, 3_000], () => {
    if (!kubelet.isRunning || kubelet.instance !== instance) return;
    if (kubelet.clientIssuer !== undefined)
      kubelet.servingIssuer = world.kubernetes.leader(world)?.taken.kubernetes?.issuing.fingerprint;
    connectToKubelet(world, machine);
  });
}
