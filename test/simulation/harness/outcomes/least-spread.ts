import type { Check } from './scene.ts';

/** No worker is ever given the key of a CA. */
export function leastSpread(): Check {
  return {
    property: 'O2 no worker has the key of a CA',
    check({ world }) {
      const machine = world
        .machines()
        .find(({ role, view }) => role === 'worker' && (view.talos.hasKey || view.kubernetes.hasKey));
      return machine === undefined ? undefined : `${machine.name} is a worker and holds the key of a CA`;
    },
  };
}
