import type { Checker } from '../run.ts';

/** S15: every API server that runs can read every stored Secret, with the keys that it read at its start. */
export function secretsReadable(): Checker {
  return {
    property: 'S15 encryption',
    check({ world }) {
      for (const { name, plane } of world.planes()) {
        if (plane?.apiServer.isRunning !== true) continue;
        for (const [secret, stored] of world.kubernetes.secrets) {
          if (plane.apiServer.storageKeys.some((key) => key.name === stored.name && key.secret === stored.secret))
            continue;
          return `the API server of ${name} cannot read the Secret ${secret}, which is stored under ${stored.name}`;
        }
      }
      return undefined;
    },
  };
}
