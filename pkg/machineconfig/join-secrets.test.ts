import { describe, expect, it } from 'vitest';
import { clusterIdentity, JOIN_TARGETS, newJoinSecrets, Secret } from '../pki/index.ts';
import { readJoinSecrets, renderJoinSecrets } from './join-secrets.ts';
import { otherCredentials, usesKubeSpan } from './survey.ts';

const BASE = 'version: v1alpha1\nmachine:\n  type: worker\n  token: aaaaaa.a # keep\ncluster:\n  token: "bbbbbb.b"\n';
const LEGACY = `${BASE}  id: ID=\n  secret: 'SECRET=='\n`;
const TYPED = `${BASE}---\napiVersion: v1alpha1\nkind: DiscoveryIdentityConfig\nclusterID: ID=\nclusterSecret: SECRET==`;
const old = {
  talosToken: Secret.of('token', 'aaaaaa.a'),
  bootstrapToken: Secret.of('token', 'bbbbbb.b'),
  clusterIdentity: clusterIdentity('ID=', 'SECRET=='),
};
const next = newJoinSecrets(JOIN_TARGETS, (length) => Buffer.alloc(length, 0x6b));
const withMachine = (fields: string) => BASE.replace('cluster:', `${fields}\ncluster:`);

describe('join secrets in a config', () => {
  it.each([
    ['legacy', LEGACY],
    ['typed', TYPED],
    ['typed with empty legacy fields', TYPED.replace('---', '  id: ""\n  secret:\n---')],
    ['CRLF', LEGACY.replaceAll('\n', '\r\n')],
    ['flow', '{machine: {type: worker, token: aaaaaa.a}, cluster: {token: bbbbbb.b, id: ID=, secret: SECRET==}}'],
  ])('can be replaced, and writing the old values back restores the config byte for byte: %s', (_name, config) => {
    expect(readJoinSecrets(config)).toEqual(old);
    const rendered = renderJoinSecrets(config, next);
    expect(readJoinSecrets(rendered)).toEqual(next);
    expect(renderJoinSecrets(rendered, next)).toBe(rendered);
    expect(renderJoinSecrets(rendered, old)).toBe(config);
  });

  it('keep their values, except the Talos token, when only the Talos token is replaced', () => {
    const { talosToken } = next;
    expect(readJoinSecrets(renderJoinSecrets(LEGACY, { talosToken }))).toEqual({ ...old, talosToken });
  });

  it('do not gain a cluster identity during a rotation if the config has no cluster identity', () => {
    expect(readJoinSecrets(renderJoinSecrets(BASE, next))).toEqual({ ...next, clusterIdentity: undefined });
  });

  it.each([
    [`${BASE}  id: ID=\n`, 'cluster.secret: the cluster identity needs both'],
    [LEGACY.replace('aaaaaa.a', '&t aaaaaa.a'), 'machine.token: the value has the YAML anchor'],
  ])('cannot be replaced if cluster.id is set without cluster.secret, or a token has an anchor', (config, message) => {
    expect(() => renderJoinSecrets(config, next)).toThrow(message);
  });
});

describe('usesKubeSpan', () => {
  it.each([
    [BASE, false],
    [withMachine('  # kubespan: {enabled: true}'), false],
    [withMachine('  network: {kubespan: {enabled: false}}'), false],
    [withMachine('  network: {kubespan: {enabled: true}}'), true],
    [withMachine('  network: {kubespan: {enabled: yes}}'), true],
    [`${BASE}---\nkind: KubeSpanConfig\nenabled: true\n`, true],
    [`${BASE}---\nkind: KubeSpanConfig\nmtu: 1400\n`, false],
  ])('is true only when the config enables KubeSpan (case %#)', (config, expected) => {
    expect(usesKubeSpan(config)).toBe(expected);
  });
});

describe('searching a machine config for credentials that Ichor does not rotate', () => {
  it('lists the paths of the fields that hold such credentials, but not their values', () => {
    const config = [
      withMachine('  files: []\n  env: {A: b}\n  registries: {config: {private.example: {auth: {password: p}}}}'),
      'kind: WireguardConfig\nname: wg0\nprivateKey: k\npeers: [{publicKey: p}]\n',
      'kind: SideroLinkConfig\napiUrl: https://link.example?jointoken=t\n',
      'kind: UserVolumeConfig\nname: a\nencryption: {keys: [{tpm: {}}, {static: {passphrase: p}}]}\n',
    ].join('---\n');
    expect(otherCredentials(config)).toEqual([
      'SideroLinkConfig.apiUrl',
      'UserVolumeConfig.encryption.keys.*.static.passphrase',
      'WireguardConfig.privateKey',
      'machine.env',
      'machine.registries.config.*.auth.password',
    ]);
    expect(otherCredentials(LEGACY)).toEqual([]);
  });

  it.each([
    ['KubeAuthorizerConfig.kubeconfig', 'type: Webhook\nkubeconfig: k', 'type: RBAC'],
    ['KubeAuthenticationWebhookConfig.kubeconfig', 'kubeconfig: k', 'version: v1'],
    ['VirtualMachineConfig.guest.cloudInit.userData', 'guest: {cloudInit: {userData: u}}', 'guest: {cloudInit: {}}'],
    ['BGPInstanceConfig.neighbors.*.authPassword', 'neighbors: [{}, {authPassword: p}]', 'neighbors: [{peerASN: 1}]'],
    ['InlineDataVolumeConfig.files', 'files: {a: {contents: c}}', 'files: {}'],
    ['KubeCredentialProviderConfig.configFiles', 'configFiles: [{name: a, content: c}]', 'configFiles: []'],
  ])('lists %s of Talos 1.15, but only if it is set', (path, set, unset) => {
    const withFields = (fields: string) => `${LEGACY}---\nkind: ${path.split('.')[0]}\n${fields}\n`;

    expect(otherCredentials(withFields(set))).toEqual([path]);
    expect(otherCredentials(withFields(unset))).toEqual([]);
  });
});
