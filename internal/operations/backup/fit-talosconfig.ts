import { issueLeaf, talosAdminProfile, verifyChain } from '../../../pkg/pki/index.ts';
import { authoritiesOf } from '../../engine/identities.ts';
import type { Ports } from '../../engine/index.ts';
import type { Progress } from '../../rotation/history/stranded.ts';
import { keyGuard } from '../../store/directory/tracked-keys.ts';
import { hasHadLeak } from '../../store/leaked-secrets.ts';
import { credentialFiles } from '../handoff/credential-files.ts';
import { adminContextOf, updateTalosconfig } from '../handoff/talosconfig-text.ts';

/**
 * Makes the talosconfig in `directory` work with a control plane that is restored at this point of a rotation. It may
 * be from any other point, and no node is left to issue one. Returns its path if it has changed.
 */
export async function fitTalosconfig(
  { store, clock }: Pick<Ports, 'store' | 'clock'>,
  directory: string,
  { stage }: Progress,
): Promise<string | undefined> {
  const state = await store.readState();
  const next = state.record?.targets.talos;
  if (next === undefined) return undefined;
  const ca = stage === 'Before' ? state.bundle.talos : next;
  const files = credentialFiles(directory);
  const trust = authoritiesOf(state, 'talos');
  const file = {
    text: (await files.read()).talosconfig,
    path: files.path('talosconfig'),
    knownCas: trust.map(({ fingerprint }) => fingerprint),
  };
  const context = adminContextOf(file);
  if (context === undefined) return undefined;
  const now = clock.now();
  const isAccepted =
    context.credentials && verifyChain(context.credentials.certificate, [ca.certificate], { now, usage: 'client' }).ok;
  if (isAccepted && context.trust.some(({ fingerprint }) => fingerprint === ca.certificate.fingerprint))
    return undefined;
  const credentials = await issueLeaf(ca, talosAdminProfile({ now }));
  const talosconfig = updateTalosconfig(file, { ...context, trust: [ca.certificate], credentials }).text;
  await files.write(
    { talosconfig },
    keyGuard(() => hasHadLeak(store)),
  );
  return file.path;
}
