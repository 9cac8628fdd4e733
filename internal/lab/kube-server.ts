import { type CertificateAndKey, createCa, issueLeaf } from '../../pkg/pki/index.ts';
import { isListening, type SimMachine, servingIssuer } from '../simulator/index.ts';
import { historyOf } from '../simulator/kube/index.ts';
import { serveKubelet } from './kubelet-server.ts';
import { serveRequest } from './kubernetes/api.ts';
import { createPort, type Process } from './kubernetes/port.ts';
import type { LabWorld, Served } from './served.ts';

const KUBELET_PORT = 10_250;

/**
 * Serves the kubelet of one node and, on a control plane, kube-apiserver. A port is open while its process runs. Files
 * that the process reloads take effect at the next handshake, and the others when it restarts.
 */
export function serveKubernetes(lab: LabWorld, machine: SimMachine): Served {
  const { world, network } = lab;
  const now = (): number => world.clock.now();
  const { address, name } = machine;
  const onFailure = (error: Error): void => lab.log(name, `a port could not be opened: ${error.message}`);
  let began = { instance: 0, revision: 0 };

  const api = createPort({
    ...{ network, address, now, onFailure },
    onRequest(request, response, certificate) {
      const beganAt = (): number => began.revision;
      const log = (line: string): void => lab.log(name, `kube-apiserver: ${line}`);
      serveRequest({ world, machine, beganAt, changed: lab.changed, log }, request, response, certificate).catch(
        (error: Error) => {
          log(`a request ended early: ${error.message}`);
          response.destroy(error);
        },
      );
    },
  });
  const kubelet = createPort({
    ...{ network, address, now, onFailure },
    onRequest: (request, response, certificate) => serveKubelet(lab, machine, { request, response, certificate }),
  });

  let serving: CertificateAndKey | undefined;
  selfIssued(machine, now()).then(
    (issued) => {
      serving = issued;
      machine.kubelet.servingCertificate = issued.certificate.pem;
      lab.changed();
    },
    (error: Error) => onFailure(error),
  );

  let awaited = 0;
  /** Schedules a sync for when the API server becomes ready, because no other event fires at that moment. */
  function awaitReadiness(): void {
    const { isRunning, instance, readyAt } = machine.plane?.apiServer ?? { isRunning: false, instance: 0, readyAt: 0 };
    const left = readyAt - world.clock.monotonic();
    // A process that is stopping never becomes ready.
    if (!isRunning || awaited === instance || left <= 0 || !Number.isFinite(left)) return;
    awaited = instance;
    world.clock.schedule(left, lab.changed);
  }

  return {
    sync() {
      awaitReadiness();
      kubelet.follow(kubeletState(lab, machine, serving));
      const state = apiState(lab, machine);
      if (state !== undefined && state.instance !== began.instance) {
        const history = historyOf(world);
        history.refresh();
        // A new process fills its watch cache from the current state, and knows no earlier changes.
        began = { instance: state.instance, revision: history.latest() };
      }
      api.follow(state);
    },
    async close() {
      await Promise.all([api.close(), kubelet.close()]);
    },
  };
}

function apiState({ world, certificates }: LabWorld, machine: SimMachine): Process | undefined {
  const { plane, taken } = machine;
  if (plane === undefined || !isListening(world, machine)) return undefined;
  const { instance, isFrozen, port } = plane.apiServer;
  const served = certificates.leaf(machine, 'kube-apiserver', servingIssuer(machine));
  // These CAs are only advertised in the TLS certificate request. The client is authenticated on each request.
  const accepts = [...(taken.kubernetes?.accepted ?? []), ...(taken.aggregator?.accepted ?? [])];
  return { port, material: { served, accepts, isOptional: true }, instance, isFrozen };
}

function kubeletState(
  { certificates }: LabWorld,
  machine: SimMachine,
  served: CertificateAndKey | undefined,
): Process | undefined {
  const { kubelet, isUp, isCutOff } = machine;
  if (served === undefined || !kubelet.isRunning || !isUp || isCutOff) return undefined;
  const accepts = kubelet.trust.map((print) => certificates.ca(print)).filter((ca) => ca !== undefined);
  return {
    port: KUBELET_PORT,
    material: { served, accepts, isOptional: true },
    instance: kubelet.instance,
    isFrozen: false,
  };
}

/**
 * Issues the kubelet's serving certificate. A kubelet creates it at first start, from a CA that it discards, and keeps
 * it forever. No client can verify it, as on a real node without serving certificate rotation.
 */
async function selfIssued({ name, address }: SimMachine, now: number): Promise<CertificateAndKey> {
  const ca = await createCa('kubernetes', { now });
  const subject = { cn: `${name}@${Math.floor(now / 1_000)}` };
  return issueLeaf(ca, { subject, usages: ['server'], dns: [name], ips: [address], now, validityMs: 365 * 86_400_000 });
}
