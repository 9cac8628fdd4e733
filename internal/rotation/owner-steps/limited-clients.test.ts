import { expect, it } from 'vitest';
import { limitedClientSteps } from './limited-clients.ts';

const CLIENTS = [
  ['talos', 'os:reader/grpc-go@192.0.2.1'],
  ['talos', 'os:admin+os:reader/grpc-go@192.0.2.2'],
  ['talos', '(unknown)/grpc-go@-'],
  ['talos', 'os:operator/grpc-go@192.0.2.3', { state: 'switched' }],
  ['kubernetes', 'jane/kubectl@192.0.2.4'],
  ['kubernetes', 'admin/kubectl@192.0.2.5'],
  ['kubernetes', 'oidc:joe/kubectl@192.0.2.6', { credential: 'external' }],
] as const;

it.each([
  [['talos'], [/: os:reader\/grpc-go@192.0.2.1\. .*config new FILE --roles/]],
  [['kubernetes'], [/: jane\/kubectl@192.0.2.4\. .*CertificateSigningRequest/]],
  [['etcd'], []],
])('after a rotation of %j, says how to reissue only the limited certificates that it ended', (targets, texts) => {
  const list = CLIENTS.map(([api, name, rest]) => ({ api, name, credential: 'certificate', state: 'old', ...rest }));
  const spec = { type: 'CARotation', caRotation: { targets } };

  const steps = limitedClientSteps({ spec, status: { caRotation: { targets }, clients: { list } } });

  expect(steps).toEqual(texts.map((text) => ({ text: expect.stringMatching(text) })));
});
