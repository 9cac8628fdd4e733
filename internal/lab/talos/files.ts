import { talosHas } from '../../../pkg/machineconfig/index.ts';
import { writeCertificates } from '../../../pkg/pki/index.ts';
import { caFileOf, volumesOn } from '../../simulator/index.ts';
import { ENCRYPTION_FILE, encryptionFileOf, tokenFileOf } from '../../simulator/server-keys.ts';
import { asText } from '../configuration.ts';
import { kubePrismPort } from '../other-inputs.ts';
import type { Boot } from './boot.ts';

type Content = (boot: Boot) => string | undefined;

/**
 * The contents of the etcd CA file that etcd and kube-apiserver each read. The file has the node's current etcd CAs,
 * even if those processes have not loaded them yet.
 */
const etcdTrust: Content = ({ machine }) => {
  const bundle = machine.taken.etcd?.bundle;
  return bundle === undefined ? undefined : writeCertificates(bundle);
};

function etcdLeaf(use: 'etcd-server' | 'etcd-peer'): Content {
  return ({ lab, machine }) =>
    machine.plane && lab.certificates.leaf(machine, use, machine.plane.etcdLeaf).certificate.pem;
}

/** Files that a machine of a lab has, by path. */
const FILES: Readonly<Record<string, Content>> = {
  '/proc/sys/kernel/random/boot_id': ({ id }) => `${id}\n`,
  '/proc/uptime': ({ lab, startedAt }) => {
    const seconds = (lab.world.clock.now() - Math.floor(startedAt / 1_000) * 1_000) / 1_000;
    return `${seconds.toFixed(2)} ${seconds.toFixed(2)}\n`;
  },
  '/etc/hostname': ({ machine }) => `${machine.name}\n`,
  '/etc/hosts': ({ machine }) => `127.0.0.1 localhost\n${machine.address} ${machine.name}\n`,
  '/etc/os-release': ({ machine }) => `NAME="Talos"\nID=talos\nVERSION_ID=v${machine.version}\n`,
  '/system/state/config.yaml': ({ machine }) =>
    talosHas(machine.version, 'hiddenState') ? undefined : machine.persistent,
  '/system/secrets/etcd/ca.crt': etcdTrust,
  '/system/secrets/etcd/server.crt': etcdLeaf('etcd-server'),
  '/system/secrets/etcd/peer.crt': etcdLeaf('etcd-peer'),
  '/system/secrets/kubernetes/kube-apiserver/etcd-client-ca.crt': etcdTrust,
  [ENCRYPTION_FILE]: ({ machine }) => machine.plane && encryptionFileOf(machine.config),
  '/system/config/kubernetes/kube-apiserver/auditpolicy.yaml': ({ machine }) =>
    machine.plane && 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n',
  '/etc/kubernetes/pki/ca.crt': ({ machine }) => writeCertificates(machine.taken.kubelet),
  '/etc/kubernetes/bootstrap-kubeconfig': (boot) => bootstrapKubeconfig(boot),
  '/var/lib/kubelet/pki/kubelet.crt': ({ machine }) => machine.kubelet.servingCertificate,
  '/var/lib/kubelet/pki/kubelet-client-current.pem': ({ lab, machine }) => {
    const issuer = machine.kubelet.clientIssuer;
    if (issuer === undefined) return undefined;
    const { certificate, key } = lab.certificates.leaf(machine, 'kubelet-client', issuer);
    return certificate.pem + key.expose();
  },
};

/** The kubeconfig with which a kubelet requests its client certificate. It uses the bootstrap token and KubePrism. */
function bootstrapKubeconfig({ machine, configuration }: Boot): string {
  const token = asText(configuration().cluster.token);
  const trust = Buffer.from(writeCertificates(machine.taken.kubelet)).toString('base64');
  const server = `https://127.0.0.1:${kubePrismPort(configuration())}`;
  return [
    ...['apiVersion: v1', 'kind: Config', 'clusters:', '- name: local', '  cluster:'],
    ...[`    server: ${server}`, `    certificate-authority-data: ${trust}`],
    ...['users:', '- name: kubelet', '  user:', `    token: ${token}`],
    ...[
      'contexts:',
      '- context:',
      '    cluster: local',
      '    user: kubelet',
      '  name: local',
      'current-context: local',
      '',
    ],
  ].join('\n');
}

/** The content of a file; undefined where there is none. */
export function fileOf(boot: Boot, path: string): Buffer | 'directory' | undefined {
  const { lab, machine } = boot;
  const content = FILES[path]?.(boot) ?? tokenFileOf(machine, path) ?? caFileOf(volumesOn(lab.world, machine), path);
  if (content !== undefined) return Buffer.from(content);
  const directory = path.endsWith('/') ? path : `${path}/`;
  return Object.keys(FILES).some((file) => file.startsWith(directory)) ? 'directory' : undefined;
}
