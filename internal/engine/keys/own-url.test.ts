import { expect, it } from 'vitest';
import { leadsToApiServer } from './own-url.ts';

const talos = { known: true, value: { apiServerPort: 6443, virtualIp: { configured: ['10.0.0.100'] } } };
const OBSERVED = [
  { name: 'cp1', address: '10.0.0.1', role: 'controlplane', talos },
  { name: 'cp2', address: '10.0.0.2', role: 'controlplane', talos: { known: false } },
  { name: 'w1', address: '10.0.0.3', role: 'worker', talos: { known: true, value: {} } },
];
const LISTED = [{ name: 'cp1', otherAddresses: ['fd00::1'] }];

it.each([
  ['https://10.0.0.1:6443', true],
  ['https://10.0.0.2:6443/openid/v1/jwks', true],
  ['https://[fd00::1]:6443', true],
  ['https://cp1.example.com:6443', true],
  ['https://10.0.0.100:6443', true],
  ['https://localhost:7445', true],
  ['https://10.0.0.1', false],
  ['https://10.0.0.3:6443', false],
  ['https://oidc.example.com:6443', false],
  ['an issuer that is no URL', false],
])("knows whether the cluster's own API server answers at %s", (url, isOwn) => {
  expect(leadsToApiServer(url, OBSERVED, LISTED)).toBe(isOwn);
});
