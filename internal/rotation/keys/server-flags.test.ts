import { expect, it } from 'vitest';
import { readExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';
import { DEFAULT_FLAGS } from '../../../test/builders/server-flags.ts';
import { issuerUrlsOf, serverFlagsOf } from './server-flags.ts';

const single = (args) => `version: v1alpha1\ncluster:\n  apiServer:\n    extraArgs: ${args}\n`;
const typed = (args) => `${single('{etcd-prefix: /ignored}')}---\nkind: KubeAPIServerConfig\nextraArgs: ${args}\n`;
const endpoint = 'https://k8s.example.com:6443';

it.each([
  ['{}', {}],
  ['', {}],
  ['{etcd-prefix: prod/a/}', { etcdPrefix: '/prod/a/' }],
  ['{etcd_prefix: /prod}', { etcdPrefix: '/prod/' }],
  ['{<<: &shared {etcd-prefix: /prod}}', { etcdPrefix: '/prod/' }],
  ['{service-account-max-token-expiration: 1.5h30m}', { maxTokenSeconds: 7_200 }],
  ['{service-account-extend-token-expiration: false}', { extendsTokens: false }],
  ['{etcd-compaction-interval: 0}', { compactionSeconds: 0 }],
  [
    '{etcd-servers-overrides: ["/events#https://a;https://b,apps/deployments#https://a", "/secrets#https://a"]}',
    { storedElsewhere: ['events', 'deployments.apps', 'secrets'] },
  ],
])("reads kube-apiserver's extraArgs %s from v1alpha1 and from KubeAPIServerConfig", (args, expected) => {
  for (const config of [single(args), typed(args), single(args).replaceAll('\n', '\r\n')])
    expect(serverFlagsOf(readExtraArgs(config))).toEqual({ ...DEFAULT_FLAGS, ...expected });
});

it.each([
  ['"8589934592"', 8 * 1024 ** 3],
  ['0', 2 * 1024 ** 3],
  ['-1', Number.POSITIVE_INFINITY],
])('reads the etcd size limit from quota-backend-bytes: %s', (value, bytes) => {
  const config = `cluster:\n  etcd:\n    extraArgs:\n      quota-backend-bytes: ${value}\n`;

  expect(serverFlagsOf(readExtraArgs(config)).etcdQuotaBytes).toBe(bytes);
});

it.each([
  ['{}', endpoint, undefined],
  ['{}', 'https://oidc.example.com', 'https://oidc.example.com'],
  ['{service-account-issuer: "https://oidc.example.com/a"}', endpoint, 'https://oidc.example.com/a'],
  [`{service-account-issuer: ["https://oidc.example.com", "${endpoint}"]}`, endpoint, 'https://oidc.example.com'],
  [`{service-account-issuer: ["${endpoint}", "https://old.example.com"]}`, endpoint, undefined],
  ['{service-account-issuer: "https://kubernetes.default.svc"}', 'https://oidc.example.com', undefined],
  ['{service-account-jwks-uri: "https://keys.example.com/jwks"}', endpoint, 'https://keys.example.com/jwks'],
])('detects an external service-account issuer (extraArgs %s, issuerURL %s: %s)', (args, issuerUrl, expected) => {
  expect(issuerUrlsOf(readExtraArgs(single(args)).apiServer, { issuerUrl, endpoint })[0]).toBe(expected);
});
