import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { renderStage } from '../../../pkg/machineconfig/index.ts';
import type { CertificateAndKey } from '../../../pkg/pki/index.ts';
import type { Identities } from '../identities.ts';
import type { ListedMachine } from '../machines.ts';
import type { Observed } from '../observe/observe.ts';
import type { OperationTime } from '../operation-time.ts';
import type { Ports } from '../ports.ts';
import type { Session } from '../session.ts';
import { EffectRefusedError } from './effect-error.ts';

/** Renders a machine config for a stage of the rotation. */
export type Render = typeof renderStage;

/** What the engine needs to perform an action, including the cluster observation that led to the action. */
export interface Actor {
  readonly ports: Ports;
  readonly session: Session;
  readonly identities: Identities;
  readonly observed: Observed;
  /** Uid of the operation. */
  readonly owner: string;
  /**
   * The deadline for calls that change a node, in milliseconds since the epoch. It is stored before the action starts.
   */
  readonly deadline: number;
  /** The clock that this deadline is measured with. */
  readonly time: OperationTime;
  readonly newCa: (
    target: CaTarget,
    now: number,
    old: CertificateAndKey,
    isStronger: boolean,
  ) => Promise<CertificateAndKey>;
  readonly render: Render;
}

/** Finds a node by name in the observed node list. Throws `EffectRefusedError` if the node has left the cluster. */
export function machineOf(actor: Actor, name: string): ListedMachine {
  const machine = actor.observed.machines.find((each) => each.name === name);
  if (machine === undefined) throw new EffectRefusedError(`${name} is no longer in the node list; nothing was sent`);
  return machine;
}
