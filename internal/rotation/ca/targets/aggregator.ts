import { notes } from '../../notes.ts';
import { aggregatorSettled } from '../stages/aggregator-settled.ts';
import { afterControlPlanes, duringReboots } from '../stages/alongside.ts';
import { authenticationReset } from '../stages/authentication-reset.ts';
import { proveAccepted, proveIssuing, type TargetDescriptor } from './descriptor.ts';
import { leavesExtensions } from './extensions.ts';

/** The aggregator (front-proxy) CA. */
export const aggregator: TargetDescriptor = {
  name: 'kubernetes-aggregator',
  title: 'Kubernetes aggregator CA',
  fields: 'cluster.aggregatorCA (or KubeAggregatorCAConfig)',
  concerns: 'controlplane',
  handOff: false,
  restartsApiServer: true,
  restartsKubelet: false,
  readAtStart: false,
  workersDropFirst: false,
  prove: (input) =>
    proveAccepted('the aggregation layer', input.pki.aggregatorAccepted, input) ??
    proveIssuing('the aggregation layer', input.pki.aggregatorIssuing, input),
  accepted: (pki) => pki.aggregatorAccepted,
  shown: (pki) => [pki.aggregatorIssuing],
  issuing: (pki) => pki.aggregatorIssuing,
  published: 'requestheader',
  notes: notes(
    'background',
    'Restart any extension API server that reads extension-apiserver-authentication only at startup.',
  ),
  afterwards: (operation) =>
    leavesExtensions(operation) && 'restart any extension API server that read the aggregator CA only once',
  needs: {
    Accepting: ['authentication'],
    AwaitingCredentials: ['authentication'],
    Dropping: ['authentication'],
    Finalizing: ['authentication'],
  },
  settle: {
    Accepting: [aggregatorSettled],
    AwaitingCredentials: [aggregatorSettled],
    Finalizing: [authenticationReset],
  },
  alongside: { Accepting: [afterControlPlanes(aggregatorSettled)], Dropping: [duringReboots(authenticationReset)] },
};
