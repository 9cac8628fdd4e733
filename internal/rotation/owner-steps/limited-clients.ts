import type { ClientApi } from '../../../api/v1alpha1/clients.ts';
import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { UNKNOWN_ROLE } from '../clients/model.ts';
import { printable } from '../clients/printable.ts';
import { targetOf } from '../clients/targets.ts';
import { someNames } from '../names.ts';
import type { OwnerStep } from './step.ts';

interface LimitedCertificates {
  isLimited(user: string): boolean;
  readonly what: string;
  readonly reissue: string;
}

const LIMITED: Readonly<Record<ClientApi, LimitedCertificates>> = {
  talos: {
    isLimited: (roles) => roles !== UNKNOWN_ROLE && !roles.split('+').includes('os:admin'),
    what: 'a talosconfig with a limited role',
    reissue: 'run: talosctl -n ADDRESS config new FILE --roles ROLE',
  },
  kubernetes: {
    // Every kubeconfig that Talos or Ichor issues has this user.
    isLimited: (user) => user !== 'admin',
    what: 'a Kubernetes certificate of their own',
    reissue: 'approve a new CertificateSigningRequest with the signer kubernetes.io/kube-apiserver-client.',
  },
};

/** How to reissue the certificates that the logs showed, and that the administrator's credentials must not replace. */
export function limitedClientSteps(operation: TalosOperation): OwnerStep[] {
  const targets = targetsOfOperation(operation);
  const ended = (operation.status.clients?.list ?? [])
    .filter((client) => client.credential === 'certificate' && client.state !== 'switched' && targetOf(client, targets))
    .filter(({ api, name }) => LIMITED[api].isLimited(name.slice(0, name.lastIndexOf('/'))));
  return [...Map.groupBy(ended, ({ api }) => LIMITED[api])].map(([{ what, reissue }, clients]) => {
    const names = someNames(clients.map(({ name }) => printable(name, 80)));
    return { text: `These clients had ${what}: ${names}. For each that should keep its access, ${reissue}` };
  });
}
