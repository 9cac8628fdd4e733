import { targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import { shares } from '../../../../internal/simulator/join.ts';
import type { Checker } from '../run.ts';
import { issuerOf, pairOf } from './material.ts';

/** Checks invariant S2: with several control planes, one of them accepts each worker's token. */
export function trustdFound(): Checker {
  return {
    property: 'S2 a trustd accepts every worker',
    check({ world }) {
      const planes = world.planes();
      if (planes.length === 1) return undefined;
      const worker = world.machines().find((each) => !planes.some((plane) => shares('talos-token', each, plane)));
      return worker && `no control plane accepts the token of ${worker.name}`;
    },
  };
}

/** Checks invariant S5: the old Talos token cannot obtain a certificate from a new CA. */
export function tokensRefusedFirst(): Checker {
  return {
    property: 'S5 the old token is refused before a new CA issues',
    check(moment) {
      const { world, before, latest } = moment;
      const open = world.planes().find(({ join }) => join.secrets.talosToken?.equals(before.trustdToken));
      if (open === undefined || !targetsOfOperation(latest).includes('talos-token')) return undefined;
      const issuing = (['talos', 'kubernetes'] as const).find((ca) =>
        world.planes().some((plane) => issuerOf(plane, ca) === pairOf(moment, ca).new),
      );
      return issuing && `the new ${issuing} CA issues while ${open.name} accepts the old Talos token`;
    },
  };
}
