import { expect, it } from 'vitest';
import { accessOf } from './access.ts';

it.each([
  ['api.example', 'https://api.example:6443'],
  ['https://api.example/', 'https://api.example'],
  ['2001:db8::1', 'https://[2001:db8::1]:6443'],
  ['127.0.0.1:16443', 'https://127.0.0.1:16443'],
])('converts --k8s-endpoint %s to an HTTPS URL', (k8sEndpoint, kubernetesEndpoint) => {
  expect(accessOf({ k8sEndpoint })).toEqual({ kubernetesEndpoint });
});

it.each(['http://api.example', 'https://me:pw@api.example', 'api.example/path', 'api.example:70000'])(
  'rejects the invalid --k8s-endpoint %s',
  (k8sEndpoint) => {
    expect(() => accessOf({ k8sEndpoint })).toThrow('--k8s-endpoint: expected');
  },
);

it.each(['w1', 'w1=', '=a', 'w1=a b', 'w1=a:0', 'w1=a,w1=b'])(
  'rejects the invalid --node-address %s',
  (nodeAddress) => {
    expect(() => accessOf({ nodeAddress })).toThrow('--node-address: ');
  },
);
