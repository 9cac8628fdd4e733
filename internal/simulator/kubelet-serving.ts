import { later } from './later.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** The kubelet setting with which it requests its serving certificate from the cluster. */
export const SERVER_TLS_BOOTSTRAP = 'serverTLSBootstrap: true';

/**
 * Connects Talos to a running kubelet, for the status of its static pods. Talos trusts a self-signed serving certificate
 * and the issuing CA, but no accepted CA. A kubelet keeps a signed certificate until the CA that signed it is dropped.
 */
export function connectToKubelet(world: World, machine: SimMachine): void {
  const { kubelet } = machine;
  const isSigned = machine.config.includes(SERVER_TLS_BOOTSTRAP);
  if (!isSigned || !kubelet.trust.some((ca) => ca === kubelet.servingIssuer)) kubelet.servingIssuer = undefined;
  const issuing = machine.taken.kubernetes?.issuing.fingerprint;
  kubelet.hasPodStatus = !isSigned || (issuing !== undefined && kubelet.servingIssuer === issuing);
  if (isSigned && kubelet.servingIssuer === undefined) requestCertificate(world, machine, kubelet.instance);
}

/** The request needs a client certificate. An approver approves it at once. */
function requestCertificate(world: World, machine: SimMachine, instance: number): void {
  const { kubelet } = machine;
  later(world, machine, [1_000, 3_000], () => {
    if (!kubelet.isRunning || kubelet.instance !== instance) return;
    if (kubelet.clientIssuer !== undefined)
      kubelet.servingIssuer = world.kubernetes.leader(world)?.taken.kubernetes?.issuing.fingerprint;
    connectToKubelet(world, machine);
  });
}
