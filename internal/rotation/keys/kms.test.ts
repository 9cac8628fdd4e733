import { expect, it } from 'vitest';
import { readExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';
import { kmsPluginRuns } from './kms.ts';
import { serverFlagsOf } from './server-flags.ts';

const CONFIG = 'cluster: {apiServer: {extraVolumes: [{hostPath: /var/kms, mountPath: /run/kms/}]}}';
const layout = [
  { resources: ['secrets'], ciphers: [{ provider: 'kms', name: 'old', endpoint: 'unix:///in-use.sock' }] },
];

it.each([
  ['/@kms', true],
  ['/run/kms/a.sock', true],
  ['/in-use.sock', true],
  ['/var/kms/a.sock', false],
  ['/run/kms2/a.sock', false],
  ['/run/kms/../a.sock', false],
])('knows whether an API server can see the socket %s (%s)', (path, isSeen) => {
  const nodes = [{ name: 'cp1', keys: { value: { layout, flags: serverFlagsOf(readExtraArgs(CONFIG)) } } }];

  const blocker = kmsPluginRuns({ nodes, observation: {}, spec: { kms: { endpoint: `unix://${path}` } } } as never);

  expect(blocker?.reason).toBe(isSeen ? undefined : 'KmsPluginMissing');
});
