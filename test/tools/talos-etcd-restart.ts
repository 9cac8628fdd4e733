import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Edit, replaceWithCopy, type TalosVariant } from './talos-source.ts';

const FILES = join(import.meta.dirname, 'talos-etcd-restart');

const MACHINERY = 'github.com/siderolabs/talos/pkg/machinery';
const MACHINED = 'talos/internal/app/machined';
const CONTROLLERS = `${MACHINED}/pkg/controllers`;

function after(file: string, old: string, added: string, why: string): Edit {
  return { file, old, new: `${old}\n${added}`, why };
}

const EDITS: readonly Edit[] = [
  after(
    'machinery/resources/etcd/pki_status.go',
    'type PKIStatusSpec struct {',
    'CAs string `yaml:"caFingerprint" protobuf:"3"`',
    "PKIStatus names the CAs in etcd's files.",
  ),
  after(
    `${CONTROLLERS}/etcd/pki.go`,
    'status.TypedSpec().Ready = true',
    'status.TypedSpec().CAs = etcd.NameOfCAs(rootScrts.TypedSpec().EtcdCA.Crt)',
    'It is set once they are written.',
  ),
  after(
    'machinery/resources/k8s/secrets_status.go',
    'type SecretsStatusSpec struct {',
    'EtcdCAs string `yaml:"etcdCAFingerprint" protobuf:"3"`',
    "SecretsStatus names the etcd CAs in kube-apiserver's files.",
  ),
  after(
    `${CONTROLLERS}/k8s/render_secrets_static_pod.go`,
    'r.TypedSpec().Ready = true',
    'r.TypedSpec().EtcdCAs = etcd.NameOfCAs(rootEtcdSecrets.EtcdCA.Crt)',
    'It is set once they are written.',
  ),
  after(
    `${CONTROLLERS}/k8s/render_secrets_static_pod.go`,
    `"${MACHINERY}/constants"`,
    `"${MACHINERY}/resources/etcd"`,
    'The previous edit needs this import.',
  ),
  after(
    `${CONTROLLERS}/k8s/render_secrets_static_pod.go`,
    'gid:          constants.KubernetesControllerManagerRunGroup,\n\t\t\t\tsecrets: []secret{',
    `{certFilename: "accepted.crt", getter: func() *x509.PEMEncodedCertificateAndKey {
var all []byte
for _, ca := range rootK8sSecrets.AcceptedCAs { all = append(all, ca.Crt...) }
return &x509.PEMEncodedCertificateAndKey{Crt: all}
}},`,
    'kube-controller-manager gets a file with every accepted Kubernetes CA.',
  ),
  {
    file: `${CONTROLLERS}/k8s/control_plane_final.go`,
    old: '"root-ca-file":                     {filepath.Join(constants.KubernetesControllerManagerSecretsDir, "ca.crt")},',
    new: '"root-ca-file": {filepath.Join(constants.KubernetesControllerManagerSecretsDir, "accepted.crt")},',
    why: 'It publishes that file in kube-root-ca.crt.',
  },
  {
    file: `${CONTROLLERS}/k8s/control_plane_static_pod.go`,
    old: 'pod, err := k8stemplates.APIServerPod(configResource, secretsVersion, configVersion)',
    new: `files, err := safe.ReaderGetByID[*k8s.SecretsStatus](ctx, r, k8s.StaticPodSecretsStaticPodID)
if err != nil { return err }
pod, err := k8stemplates.APIServerPod(configResource, secretsVersion+"-"+files.TypedSpec().EtcdCAs, configVersion)`,
    why: 'An annotation of the kube-apiserver pod changes with the etcd CAs, so the kubelet replaces the pod.',
  },
  after(
    `${MACHINED}/pkg/runtime/v1alpha2/v1alpha2_state.go`,
    '&etcd.PKIStatus{},',
    '&etcd.Started{},',
    'The API serves the resource in started.go.',
  ),
  after(
    `${MACHINED}/pkg/runtime/v1alpha2/v1alpha2_controller.go`,
    '&etcd.PKIController{},',
    '&etcd.RestartController{},',
    'The controller in restart.go runs.',
  ),
  {
    file: `${MACHINED}/internal/server/v1alpha1/v1alpha1_server.go`,
    old: 'version.NewVersion(),',
    new: 'func() *machine.VersionInfo { info := version.NewVersion(); info.Tag = "v1.15.0"; return info }(),',
    why: 'Ichor looks for those resources only on nodes that report 1.15 or later.',
  },
];

/**
 * A variant of Talos 1.14.1 that handles its CAs as 1.15.0 does. For new etcd CAs, it restarts the etcd service and
 * kube-apiserver, and names the CAs in the same three resources. Pods get every accepted Kubernetes CA.
 */
export const ETCD_RESTART: TalosVariant = {
  name: 'etcd-restart',
  folders: [FILES],
  edits: EDITS,
  async change(source) {
    // Talos's resources are in a second module.
    await replaceWithCopy(source, MACHINERY, 'machinery');
    await copyFile(join(FILES, 'started.go'), join(source, 'machinery/resources/etcd/started.go'));
    await copyFile(join(FILES, 'restart.go'), join(source, CONTROLLERS, 'etcd/restart.go'));
  },
};
