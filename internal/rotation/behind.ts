import { tracksOf } from '../../api/v1alpha1/index.ts';
import { trustIsKnown } from './access/gate.ts';
import { type Context, firstOf, type Gate } from './context.ts';
import type { Blocker } from './decision.ts';
import { configurationsFit } from './gates/configurations-fit.ts';
import { etcdKeepsQuorum } from './gates/etcd-keeps-quorum.ts';
import { whyUnknown } from './gates/every-machine-known.ts';
import { versionsSupported } from './gates/versions-supported.ts';
import { delivered } from './join/delivery.ts';
import { meshBlocker } from './join/mesh.ts';
import { keysOf } from './keys/context.ts';
import { isKeyObservation } from './keys/observation.ts';
import { keyIsNotShared } from './keys/pair.ts';
import { kubernetesSupported } from './keys/preflight.ts';
import { talosSupportsKeys } from './keys/signer.ts';
import { wrongExclusion } from './membership/exclusions.ts';
import type { Observation } from './observation.ts';

// The gates for a queued operation. A leak response can be planned while another operation runs. That operation
// restarts nodes and puts its own secrets on them, so only the checks that it cannot affect apply here. The others run
// when the leak response starts.

const LASTING: readonly Gate[] = [
  wrongExclusion,
  workersAnswer,
  etcdKeepsQuorum,
  versionsSupported,
  configurationsFit,
  (context) => (delivered(context, 'mesh').length > 0 ? meshBlocker(context) : undefined),
  (context) =>
    tracksOf(context.observation.operation.spec).includes('keys')
      ? firstOf([keyIsNotShared, talosSupportsKeys, kubernetesSupported], keysOf(context))
      : undefined,
  ({ observation: { access, operation } }) => trustIsKnown({ operation, access: access && { ...access, unread: [] } }),
];

/** The observation of a queued operation, without the records of the operation ahead of it. */
export function withoutRecords(observation: Observation, isBehind: boolean): Observation {
  const { store, join } = observation;
  const { adoptedFrom: _owner, ...rest } = store;
  const none = { known: true, value: undefined } as const;
  return {
    ...observation,
    store: { ...rest, material: undefined, bundleReplaced: false, problems: [], otherOperations: [] },
    ...(join && { join: { ...join, record: none } }),
    ...(isKeyObservation(observation) && { record: none }),
    ...(isBehind && { isBehind }),
  };
}

/** Why an operation could not start even after the one ahead of it has ended. */
export function lastingBlocker(context: Context): Blocker | undefined {
  return firstOf(LASTING, context);
}

function workersAnswer({ observation }: Context): Blocker | undefined {
  const absent = observation.machines.find(
    ({ role, talos }) => role === 'worker' && !talos.known && talos.why === 'unreachable',
  );
  return absent && whyUnknown(absent);
}
