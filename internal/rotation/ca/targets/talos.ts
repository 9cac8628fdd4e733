import { notes } from '../../notes.ts';
import { apidRestarted } from '../stages/apid-restarted.ts';
import { talosAccessRenewed } from '../stages/talos-access-renewed.ts';
import { proveAccepted, proveIssuing, type TargetDescriptor } from './descriptor.ts';

/** The Talos API CA. No process restarts. A worker's apid copies its trust from trustd, so control planes go first. */
export const talos: TargetDescriptor = {
  name: 'talos',
  title: 'Talos API CA',
  fields: 'machine.ca and machine.acceptedCAs',
  concerns: 'all',
  handOff: true,
  credentialFile: 'talosconfig',
  restartsApiServer: false,
  restartsKubelet: false,
  readAtStart: false,
  restartsServiceAccountController: true,
  workersDropFirst: false,
  prove: (input) =>
    // Skip apid's accepted CAs on a worker that joined with the final config: it accepts the old CA for as long as
    // trustd does.
    (input.role === 'worker' && input.isAhead ? undefined : proveAccepted('apid', input.pki.talosAccepted, input)) ??
    (input.role === 'controlplane' ? proveIssuing('the Talos API', input.pki.talosIssuing, input) : undefined) ??
    proveIssuing("apid's certificate", input.pki.apidIssuer, input) ??
    // A worker's apid may already accept CAs that the worker's own controllers have not yet rendered from its config.
    proveAccepted('the Talos root (OSRootSecrets)', input.pki.talosRootAccepted, input),
  accepted: (pki) => pki.talosAccepted,
  shown: (pki) => [pki.talosIssuing, pki.apidIssuer],
  issuing: (pki) => pki.talosIssuing,
  notes: [
    ...notes('interruption', { text: 'Open Talos API connections are closed at the end.', isGeneral: true }),
    ...notes(
      'background',
      'The Secrets of talos.dev ServiceAccounts hold one CA and change only in Issuing: programs in the cluster that use the Talos API may fail for a moment, and must read them again.',
    ),
  ],
  needs: { Issuing: ['talosAccess'] },
  settle: { Issuing: [talosAccessRenewed], Finalizing: [apidRestarted] },
};
