import type { CallOptions, TalosMachine } from '../../pkg/talos/machine.ts';

/**
 * An identifier of the running apid process, which changes when apid restarts or the node reboots. Undefined if the
 * start event has dropped out of the service's history, which cannot happen to a process that just started.
 */
export async function readApidProcess(
  machine: Pick<TalosMachine, 'services'>,
  options?: CallOptions,
): Promise<string | undefined> {
  const apid = (await machine.services(options)).find(({ id }) => id === 'apid');
  const start = apid?.events.findLast(
    ({ state, message }) => state === 'Running' && message.startsWith('Started task'),
  );
  return start && new Date(start.at).toISOString();
}
