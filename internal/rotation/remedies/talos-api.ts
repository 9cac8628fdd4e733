import type { Remedy } from '../../../api/v1alpha1/index.ts';
import { keyFamily } from '../../../pkg/pki/index.ts';
import { type Context, controlPlanes, isKnown, type KnownMachine } from '../context.ts';
import type { MachineObservation } from '../observation.ts';
import { abandonableNow, isAborting } from '../position.ts';
import { fix } from './remedy.ts';

/** Whether a node would come back from a reboot without a Talos API. */
export function wouldLoseTalosApi(context: Context, node: MachineObservation): boolean {
  const material = context.material.talos;
  if (material === undefined || !isKnown(node)) return false;
  if (node.role === 'controlplane') return keepsOldCertificate(context, node);
  if (keyFamily(material.old) === keyFamily(material.new)) return false;
  // A worker asks for a certificate with the key type of its own config's CA, which a CA of another family cannot sign.
  const planes = controlPlanes(context).filter(isKnown);
  return planes.some((plane) => hasNewCa(plane) !== hasNewCa(node)) || !(hasNewCa(node) || isAborting(context));
}

function hasNewCa({ talos }: KnownMachine): boolean {
  return ['Issuing', 'Dropping'].includes(talos.value.standing.talos.stage);
}

/** If Talos cannot read the new CA's key, apid runs on its old certificate until that expires or the node boots. */
function keepsOldCertificate({ material }: Context, plane: KnownMachine): boolean {
  const old = material.talos?.old.fingerprint;
  return old !== undefined && hasNewCa(plane) && plane.talos.value.pki.apidIssuer === old;
}

const restoreOn = (address: string): string =>
  `run talosctl -n ${address} edit machineconfig. Put the crt of machine.ca into machine.acceptedCAs, in place of the old CA. Then set machine.ca.crt and machine.ca.key to certs.os.crt and certs.os.key from secrets.yaml.`;

/** The remedies for the control planes whose Talos issues nothing with the new Talos CA. */
export function forUnusableTalosCa(context: Context): Remedy[] {
  return controlPlanes(context)
    .filter(isKnown)
    .filter((plane) => keepsOldCertificate(context, plane))
    .map(({ name, address }) =>
      fix(
        `${name} still serves a certificate from the old Talos CA, so Talos may be unable to use the new one. Read talosctl -n ${address} logs controller-runtime. Keep ${name} running, because it would boot without a Talos API. Its Talos API ends within a day in any case. ${wayOut(context, address)}`,
      ),
    );
}

function wayOut(context: Context, address: string): string {
  if (isAborting(context)) return `If the abort cannot continue before then, ${restoreOn(address)}`;
  if (abandonableNow(context).abandonable) return 'Abort the operation before then, with ichor operation abort.';
  return `Before then, run ichor operation pause, and ${restoreOn(address)} A resumed operation applies the new CA again.`;
}
