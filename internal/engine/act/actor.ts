import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { renderStage } from '../../../pkg/machineconfig/index.ts';
import type { Certificate, CertificateAndKey } from '../../../pkg/pki/index.ts';
import type { Identities } from '../identities.ts';
import type { ListedMachine } from '../machines.ts';
import type { Observed } from '../observe/observe.ts';
import type { OperationTime } from '../operation-time.ts';
import type { Ports } from '../ports.ts';
import type { Session } from '../session.ts';
import { EffectRefusedError } from './effect-error.ts';

/** How a configuration is brought to a stage. */
export type Render = typeof renderStage;

/** Who acts, on which picture of the cluster. */
export interface Actor {
  readonly ports: Ports;
  readonly session: Session;
  readonly identities: Identities;
  readonly observed: Observed;
  /** Uid of the operation. */
  readonly owner: string;
  /** Until when a call that changes a machine may be under way, milliseconds since the epoch; noted before the effect. */
  readonly deadline: number;
  /** The clock that this deadline is measured with. */
  readonly time: OperationTime;
  readonly newCa: (target: CaTarget, now: number, old: Certificate) => Promise<CertificateAndKey>;
  readonly render: Render;
}

/** The listed machine of that name. Refuses the effect if it has left the cluster. */
export function machineOf(actor: Actor, name: string): ListedMachine {
  const machine = actor.observed.machines.find((each) => each.name === name);
  if (machine === undefined) throw new EffectRefusedError(`${name} is no longer in the node list; nothing was sent`);
  return machine;
}
