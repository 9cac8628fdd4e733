import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import {
  type Certificate,
  type CertificateAndKey,
  issueLeaf,
  kubernetesAdminProfile,
  parseCertificate,
  talosAdminProfile,
} from '../../../pkg/pki/index.ts';
import type { TalosContext } from '../../../pkg/talos/index.ts';
import type { ClusterState } from '../../engine/index.ts';
import { talosMark } from '../../rotation/clients/model.ts';
import { issuedAccess, type KubeconfigText, withMaterial } from './kubeconfig-text.ts';

/** The administrator's credentials of one cluster, as they are handed over. */
export interface AdminCredentials {
  /** A context for a talosconfig; its name is the cluster's. */
  readonly talos: TalosContext & { readonly credentials: CertificateAndKey };
  readonly kubeconfig: KubeconfigText;
  /** The fingerprint of the kubeconfig's client certificate, if Ichor issued it from a new CA. */
  readonly kubernetesFingerprint?: string;
  /** Whether that certificate lasts longer than those that Talos issues. */
  readonly outlivesSetting?: boolean;
}

/** The CAs that a client needs for one target. During a rotation they include the old and the new CA. */
interface Authorities {
  /** The CAs to trust, the old one first. There is only one unless this target is being rotated. */
  readonly trust: readonly Certificate[];
  /** The CA whose certificates are accepted both now and after the rotation. */
  readonly issuing: CertificateAndKey;
}

/**
 * The CAs that a client needs for one target. From Accepting on, every node accepts certificates from the new CA, but
 * some serve certificates from the old one until Issuing ends. So credentials are issued by the new CA and trust both.
 */
export function authoritiesFor(state: ClusterState, target: CaTarget): Authorities {
  const held = caOf(state.bundle, target);
  const next = state.record?.targets[target];
  if (next === undefined) return { trust: [held.certificate], issuing: held };
  const old =
    held.certificate.fingerprint === next.certificate.fingerprint
      ? state.previous && caOf(state.previous, target)
      : held;
  return { trust: [...(old === undefined ? [] : [old.certificate]), next.certificate], issuing: next };
}

/** What a new set of credentials is made from. */
export interface MakeOptions {
  readonly state: ClusterState;
  readonly now: number;
  /** The settings of the old talosconfig context, other than its CA and client certificate. */
  readonly context: Pick<TalosContext, 'endpoints' | 'nodes' | 'rest'>;
  /** An admin kubeconfig that a control plane issued for this call. */
  readonly issuedKubeconfig: KubeconfigText;
}

/** Issues the administrator's credentials that work now and after the rotation. */
export async function makeCredentials(options: MakeOptions): Promise<AdminCredentials> {
  const { state, now, context } = options;
  const talos = authoritiesFor(state, 'talos');
  const kubernetes = authoritiesFor(state, 'kubernetes');
  const isRotated = state.record?.targets.kubernetes !== undefined;
  // Tag the certificate with an organization that identifies the new CA, because apid logs only a certificate's
  // organizations. Talos ignores an organization that is not a role.
  const mark = state.record?.targets.talos === undefined ? [] : [talosMark(talos.issuing.certificate.fingerprint)];
  const leaf = isRotated ? await issueLeaf(kubernetes.issuing, kubernetesAdminProfile({ now })) : undefined;
  return {
    ...(leaf && {
      kubernetesFingerprint: leaf.certificate.fingerprint,
      outlivesSetting: outlives(leaf.certificate, options.issuedKubeconfig),
    }),
    talos: {
      ...context,
      trust: talos.trust,
      credentials: await issueLeaf(talos.issuing, talosAdminProfile({ now, roles: ['os:admin', ...mark] })),
    },
    // Unless the Kubernetes CA is being rotated, the kubeconfig that Talos issued needs no change.
    kubeconfig: leaf
      ? await withMaterial(options.issuedKubeconfig, { trust: kubernetes.trust, credentials: leaf })
      : options.issuedKubeconfig,
  };
}

/** Whether a certificate ends over a day after that of a kubeconfig that Talos has just issued. */
function outlives({ notAfter }: Certificate, issued: KubeconfigText): boolean {
  const pem = Buffer.from(String(issuedAccess(issued).user.fields['client-certificate-data']), 'base64').toString();
  return notAfter - parseCertificate(pem, 'the kubeconfig that the node issued').notAfter > 86_400_000;
}
