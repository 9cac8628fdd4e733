import { otherCredentials } from '../../../pkg/machineconfig/index.ts';
import { someNames } from '../../rotation/names.ts';
import type { Actor } from '../act/actor.ts';
import { readingOf } from '../unknown.ts';

/** After a leak: what the old secrets gave access to and only the user can change, one sentence each. */
export async function leftToUser({ session, observed }: Actor): Promise<string[] | undefined> {
  if (observed.observation.operation.spec.rotation?.compromised !== true) return undefined;
  const fields = new Set<string>();
  const unread: string[] = [];
  for (const machine of observed.machines) {
    const reading = await readingOf(async () => {
      const { config } = await session.talos(machine, (client) => client.configuration('active'));
      return otherCredentials(config.expose());
    });
    if (!reading.known) unread.push(machine.name);
    for (const field of reading.known ? reading.value : []) fields.add(field);
  }
  return [
    'The contents of every Kubernetes Secret, such as passwords, API tokens and TLS keys.',
    ...(fields.size === 0 ? [] : [`Credentials in these machine config fields: ${[...fields].sort().join(', ')}.`]),
    ...(unread.length === 0
      ? []
      : [`Any credentials in the configs of ${someNames(unread)}, which could not be read.`]),
    'Earlier etcd snapshots and backups, which the leaked keys still open. Take a new one, and delete or protect them.',
  ];
}
