import { expect, it } from 'vitest';
import { readVirtualIps } from './virtual-ip.ts';

const withInterfaces = (interfaces) => `version: v1alpha1\nmachine:\n  network:\n    interfaces: ${interfaces}\n`;
const withDocument = (kind, name) => `version: v1alpha1\n---\napiVersion: v1alpha1\nkind: ${kind}\nname: ${name}\n`;

it.each([
  [withInterfaces('[{deviceSelector: {physical: true}, vip: {ip: 192.0.2.10}}]'), ['192.0.2.10']],
  [withInterfaces('[{interface: eth0, vlans: [{vlanId: 7, vip: {ip: 192.0.2.11}}]}]'), ['192.0.2.11']],
  [withDocument('Layer2VIPConfig', '"2001:DB8:0:0::0010"'), ['2001:db8::10']],
  [withDocument('HCloudVIPConfig', '192.0.2.12'), ['192.0.2.12']],
  [withInterfaces('[{interface: eth0, vip: null, vlans: null}]'), []],
  [`${withInterfaces('null')}    # vip:\n    #   ip: 192.0.2.13\n`, []],
])('reads the virtual IPs from %j', (config, expected) => {
  expect(readVirtualIps(config).map(({ address }) => address)).toEqual(expected);
});

it.each([
  [withDocument('HCloudVIPConfig', '192.0.2.12'), true],
  [withInterfaces('[{vip: {ip: 192.0.2.10, hcloud: {apiToken: a}}}]'), true],
  [withInterfaces('[{vip: {ip: 192.0.2.10, equinixMetal: {apiToken: a}}}]'), true],
  [withInterfaces('[{vip: {ip: 192.0.2.10, hcloud: null}}]'), false],
  [withDocument('Layer2VIPConfig', '192.0.2.12'), false],
])('detects whether the virtual IP in %j uses a cloud API', (config, usesCloudApi) => {
  expect(readVirtualIps(config)).toMatchObject([{ usesCloudApi }]);
});
