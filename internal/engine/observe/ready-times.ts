import type { Clock } from '../../../pkg/clock/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';

/** Adds to each ready API server how long it has been ready, on a cluster whose endpoint is a control plane. */
export type ReadyTimes = (machines: readonly MachineObservation[]) => readonly MachineObservation[];

/** Tracks how long each API server has been ready, counting from when this process first saw it ready. */
export function createReadyTimes(clock: Pick<Clock, 'monotonic'>): ReadyTimes {
  const seen = new Map<string, { readonly process: string; readonly at: number }>();
  function timed(machine: MachineObservation): MachineObservation {
    const { name, talos, apiServer } = machine;
    if (!talos.known || apiServer?.known !== true || !apiServer.value.ready) return machine;
    const process = `${talos.value.bootId} ${talos.value.apiServers}`;
    const last = seen.get(name);
    const at = last?.process === process ? last.at : clock.monotonic();
    seen.set(name, { process, at });
    return {
      ...machine,
      apiServer: { known: true, value: { ...apiServer.value, readyForMs: clock.monotonic() - at } },
    };
  }
  return (machines) =>
    machines.some(({ talos }) => talos.known && talos.value.isClusterEndpoint) ? machines.map(timed) : machines;
}
