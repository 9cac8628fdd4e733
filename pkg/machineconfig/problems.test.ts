import { beforeAll, describe, expect, it } from 'vitest';
import {
  aMachineConfig,
  base64,
  type ClusterMaterial,
  changesBetween,
  someMaterial,
} from '../../test/builders/machine-config.ts';
import { aPlainWorker } from '../../test/builders/plain-worker.ts';
import { type Change, readMachineConfig, renderStage } from './index.ts';

let material: ClusterMaterial;
let talos: Change[];

beforeAll(async () => {
  material = await someMaterial('key2');
  talos = changesBetween(material, await someMaterial('key3')).slice(0, 1);
});

/** The problems in a config, each with the text of its line. */
function problems(config: string): string[] {
  const lines = config.split('\n');
  return readMachineConfig(config).problems.map(
    ({ kind, field, line, message }) => `${kind}, ${field}, "${lines[line - 1]?.trim()}": ${message}`,
  );
}

const plain = () => aMachineConfig({ material });
const typed = () => aMachineConfig({ material, shape: 'typed' });
const worker = (...lines: string[]) => aPlainWorker(material, lines);
const document = (kind: string) => `---\nkind: ${kind}\napiVersion: v1alpha1\n`;
const documentIn = (config: string, kind: string) =>
  `---\n${config.split(/^---\n/m).find((each) => each.includes(`kind: ${kind}\n`))}`;

describe('validating a control plane config', () => {
  it('finds no problem in a valid legacy, typed or mixed config', () => {
    expect(problems(plain())).toEqual([]);
    expect(problems(typed())).toEqual([]);
    expect(problems(aMachineConfig({ material, shape: 'mixed' }))).toEqual([]);
  });

  it.each([
    ['ca', 'KubeAPIServerCAConfig', 'ca:'],
    ['aggregatorCA', 'KubeAggregatorCAConfig', 'aggregatorCA:'],
    ['serviceAccount', 'KubeServiceAccountConfig', 'serviceAccount:'],
    ['secretboxEncryptionSecret', 'KubeEtcdEncryptionConfig', ''],
  ])('reports a conflict between a legacy field (cluster.%s) and its typed document (%s)', (field, kind, line) => {
    const [first] = problems(plain() + documentIn(typed(), kind));

    expect(first).toBe(
      `two-homes, cluster.${field}, "${line || `${field}: ${material.encryption.secret.expose()}`}": is set beside a ${kind} document; Talos refuses both, remove one`,
    );
  });

  it('reports aescbcEncryptionSecret when a KubeEtcdEncryptionConfig document is also present', () => {
    const config = plain().replace('secretboxEncryptionSecret', 'aescbcEncryptionSecret');

    expect(problems(config + documentIn(typed(), 'KubeEtcdEncryptionConfig'))[0]).toContain(
      'two-homes, cluster.aescbcEncryptionSecret, ',
    );
  });

  it.each(['ca:', 'ca: null', 'ca: ~', 'aggregatorCA: ""', 'secretboxEncryptionSecret: ""', 'serviceAccount:'])(
    'ignores an empty legacy field (%s) next to its typed document',
    (field) => {
      expect(problems(typed().replace('cluster:\n', `cluster:\n    ${field}\n`))).toEqual([]);
    },
  );

  const crashes =
    'half-migrated, cluster.serviceAccount, "serviceAccount:": the old service-account key without cluster.controlPlane.endpoint beside it crashes machined of Talos 1.14.0; move the key to a KubeServiceAccountConfig document as well';

  it('reports cluster.serviceAccount as a problem if cluster.controlPlane.endpoint is missing or KubeClusterConfig exists', () => {
    expect(problems(plain().replace(/ {4}controlPlane:\n.*\n/, ''))).toEqual([crashes]);
    expect(problems(plain().replace(/endpoint: .*/, 'x: y'))).toEqual([crashes]);
    expect(problems(plain() + documentIn(typed(), 'KubeClusterConfig'))).toEqual([crashes]);
  });

  it('reports each missing authentication or authorizer document that KubeAPIServerConfig needs', () => {
    const lacks = (kind: string) =>
      `half-migrated, KubeAPIServerConfig, "---": a KubeAPIServerConfig document without a ${kind} document: kube-apiserver does not start; add it`;
    const server = plain() + document('KubeAPIServerConfig');

    expect(problems(server)).toEqual([lacks('KubeAuthenticationConfig'), lacks('KubeAuthorizerConfig')]);
    expect(problems(server + document('KubeAuthenticationConfig'))).toEqual([lacks('KubeAuthorizerConfig')]);
    expect(problems(server + document('KubeAuthorizerConfig'))).toEqual([lacks('KubeAuthenticationConfig')]);
    expect(problems(server + document('KubeAuthorizerConfig') + document('KubeAuthenticationConfig'))).toEqual([]);
    expect(problems(plain() + document('KubeAuthorizerConfig'))).toEqual([]);
  });

  it('reports a Talos CA that is missing or has no key', () => {
    const missing = 'missing-value, machine.ca, "version: v1alpha1": a control plane needs the Talos CA with its key';
    const ca = new RegExp(
      `    ca:\\n {8}crt: ${base64(material.talos.certificate.pem).replaceAll('+', '\\+')}\\n.*\\n`,
    );

    expect(problems(plain().replace(base64(material.talos.key.expose()), '""'))).toEqual([missing]);
    expect(problems(plain().replace(ca, ''))).toEqual([missing]);
  });

  it('reports a KubeAPIServerCAConfig document without an issuing CA', () => {
    const cannot =
      'half-migrated, KubeAPIServerCAConfig.issuingCA, "---": a control plane without issuingCA cannot sign: its certificate controllers fail; add issuingCA';
    const list = aMachineConfig({ material, shape: 'typed', role: 'worker' });
    const without = typed().replace(documentIn(typed(), 'KubeAPIServerCAConfig'), '');

    expect(problems(without + document('KubeAPIServerCAConfig'))).toEqual([cannot]);
    expect(problems(without + documentIn(list, 'KubeAPIServerCAConfig'))).toEqual([cannot]);
  });

  it('refuses a config that has a Kubernetes CA but no etcd encryption, from Talos 1.14 on', () => {
    const none = (config: string) => config.replace(/ {4}secretboxEncryptionSecret: .*\n/, '');
    const refused =
      'half-migrated, KubeEtcdEncryptionConfig, "version: v1alpha1": Talos refuses a control plane with a Kubernetes CA and no encryption of etcd';
    const accepts = `    acceptedCAs: [{crt: ${base64(material.kubernetes.certificate.pem)}}]\n`;
    const ca = (config: string) =>
      config.replace(/(?<=clusterName: seed\n[\s\S]*) {4}ca:\n {8}crt: .*\n {8}key: .*\n/, '');

    const render = (config: string, talosVersion: string) => () =>
      renderStage(config, talos, 'Accepting', { talosVersion });

    expect(problems(typed().replace(documentIn(typed(), 'KubeEtcdEncryptionConfig'), ''))).toEqual([refused]);
    expect(problems(none(plain()))).toEqual([]);
    expect(render(none(plain()), '1.13.0')).not.toThrow();
    expect(render(none(plain()), '1.14.1')).toThrow('no encryption of etcd');
    expect(render(ca(none(plain())), '1.14.1')).not.toThrow();
    expect(render(ca(none(plain())).replace('cluster:\n', `cluster:\n${accepts}`), '1.14.1')).toThrow(
      'no encryption of etcd',
    );
    expect(problems(none(plain()) + documentIn(typed(), 'KubeEtcdEncryptionConfig'))).toEqual([]);
  });

  it('refuses, on Talos 1.13, only the document kinds that Talos 1.14 introduced', () => {
    const kinds = [
      'KubeAPIServerCAConfig',
      'KubeAggregatorCAConfig',
      'KubeServiceAccountConfig',
      'KubeEtcdEncryptionConfig',
      'KubeClusterConfig',
      'DiscoveryIdentityConfig',
    ];
    const render = (kind: string) => () =>
      renderStage(worker() + document(kind), talos, 'Accepting', { talosVersion: 'v1.13.0', where: 'w' });

    for (const kind of kinds) {
      expect(render(kind)).toThrow(
        expect.objectContaining({
          kind: 'needs-newer-talos',
          field: kind,
          message: `w, line 8, ${kind}: Talos v1.13.0 does not know this kind and would refuse the whole configuration`,
        }),
      );
    }
    expect(render('HostnameConfig')).not.toThrow();
  });
});

describe('validating a worker config', () => {
  it('finds no problem in a valid config, even if the Talos CA is in machine.acceptedCAs instead of machine.ca', () => {
    const crt = base64(material.talos.certificate.pem);

    expect(problems(worker())).toEqual([]);
    expect(problems(aMachineConfig({ material, role: 'worker', shape: 'typed' }))).toEqual([]);
    expect(problems(worker().replace(`  ca:\n    crt: ${crt}\n`, `  acceptedCAs: [{crt: ${crt}}]\n`))).toEqual([]);
  });

  it.each(['KubeAggregatorCAConfig', 'KubeServiceAccountConfig', 'KubeEtcdEncryptionConfig'])(
    'reports a %s document, which only control planes may have',
    (kind) => {
      expect(problems(worker() + document(kind))).toEqual([
        `worker-holds-key, ${kind}, "---": Talos allows this document on control planes only; remove it`,
      ]);
    },
  );

  it.each(['etcd', 'aggregatorCA', 'serviceAccount', 'secretboxEncryptionSecret', 'aescbcEncryptionSecret'])(
    'reports a non-empty field that only control planes may have: cluster.%s',
    (field) => {
      expect(problems(worker().replace('cluster:\n', `cluster:\n  ${field}: x\n`))).toEqual([
        `worker-holds-key, cluster.${field}, "${field}: x": belongs on control planes only; remove it from this worker`,
      ]);
      expect(problems(worker().replace('cluster:\n', `cluster:\n  ${field}: ""\n`))).toEqual([]);
      expect(problems(worker().replace('cluster:\n', `cluster:\n  ${field}:\n`))).toEqual([]);
    },
  );

  it.each([
    ['machine.ca', 'talos'],
    ['cluster.ca', 'kubernetes'],
  ] as const)('reports a CA private key, which a worker must not have: %s', (field, name) => {
    const crt = `crt: ${base64(material[name].certificate.pem)}`;
    const config = aMachineConfig({ material, role: 'worker' }).replace(
      `${crt}\n        key: ""`,
      `${crt}\n        key: ${base64(material[name].key.expose())}`,
    );

    expect(problems(config)).toEqual([
      `worker-holds-key, ${field}, "${crt}": a worker must not hold the key of a CA; keep the certificate only`,
    ]);
  });

  it('reports an issuingCA in KubeAPIServerCAConfig, even without its key', () => {
    const { pem } = material.kubernetes.certificate;
    const config = aMachineConfig({ material, role: 'worker', shape: 'typed' }).replace(
      'kind: KubeAPIServerCAConfig\n',
      `kind: KubeAPIServerCAConfig\nissuingCA: {cert: ${JSON.stringify(pem)}}\n`,
    );

    expect(problems(config)).toEqual([
      `worker-holds-key, KubeAPIServerCAConfig.issuingCA, "issuingCA: {cert: ${JSON.stringify(pem)}}": a worker must not hold the key of a CA; keep the certificate only`,
    ]);
  });

  it('reports a worker that trusts no Talos CA', () => {
    const crt = base64(material.talos.certificate.pem);
    const nothing =
      'trusts-nothing, machine.ca, "type: worker": the worker trusts no Talos CA (machine.ca.crt, machine.acceptedCAs), so it cannot get a certificate';

    expect(problems(worker().replace(`  ca:\n    crt: ${crt}\n`, ''))).toEqual([nothing]);
    expect(problems(worker().replace(`  ca:\n    crt: ${crt}\n`, '  acceptedCAs: []\n'))).toEqual([nothing]);
  });
});
