import { beforeAll, describe, expect, it } from 'vitest';
import { aMachineConfig, type ClusterMaterial, someMaterial } from '../../test/builders/machine-config.ts';
import { readMachineConfig } from './index.ts';

let material: ClusterMaterial;

beforeAll(async () => {
  material = await someMaterial('key2');
});

const plain = () => aMachineConfig({ material });

describe('reading the node role from a machine config', () => {
  it.each([
    ['controlplane', 'controlplane'],
    ['init', 'controlplane'],
    ['worker', 'worker'],
    ['join', 'worker'],
  ] as const)('maps machine.type to controlplane or worker: %s gives %s', (type, role) => {
    const config = aMachineConfig({ material, role }).replace(`type: ${role}`, `type: ${type}`);

    expect(readMachineConfig(config).role).toBe(role);
  });

  it.each<[string, string | RegExp, string, string]>([
    [
      'an unknown type',
      / {4}type: controlplane\n([\s\S]*?)(?=^cluster:\n)/m,
      '$1    type: router\n',
      'cp-1, line 14, machine.type: expected controlplane or worker, found "router"',
    ],
    [
      'no type',
      '    type: controlplane\n',
      '',
      'cp-1, line 4, machine.type: expected controlplane or worker, found nothing',
    ],
    ['a scalar for machine', /^machine:\n(?: .*\n)+/m, 'machine: hello\n', 'machine: expected fields'],
    ['a scalar for cluster', /^cluster:\n(?: .*\n)+/m, 'cluster: hello\n', 'cluster: expected fields'],
    [
      'a scalar for cluster.controlPlane',
      /^ {4}controlPlane:\n.*\n/m,
      '    controlPlane: hello\n',
      'cluster.controlPlane: expected fields',
    ],
  ])('fails on a malformed config, and names the field: %s', (_what, from, to, message) => {
    const config = plain().replace(from, to);
    expect(config).not.toBe(plain());

    expect(() => readMachineConfig(config, 'cp-1')).toThrow(
      expect.objectContaining({ message: expect.stringContaining(message) }),
    );
  });
});
