import { describe, expect, it } from 'vitest';
import { aMachineConfig, someMaterial } from '../../test/builders/machine-config.ts';
import { readMachineConfig, renderStage } from './index.ts';

const [before, after] = [await someMaterial(), await someMaterial('key3')];
const change = { target: 'kubernetes', old: before.kubernetes, new: after.kubernetes } as const;
const back = { target: 'kubernetes', old: after.kubernetes, new: before.kubernetes } as const;
const options = { talosVersion: 'v1.15.0' };
const plain = aMachineConfig({ shape: 'typed', material: before });

function withBundle(config: string, value = JSON.stringify(before.kubernetes.certificate.pem)): string {
  return config.replace('kind: KubeAPIServerCAConfig\n', `$&rootCABundle: ${value}\n`);
}

describe('a config with rootCABundle', () => {
  it('is unfit only for the Kubernetes CA, and only while the field has a value', () => {
    const { unfitFor, problems } = readMachineConfig(withBundle(plain));

    expect(unfitFor).toEqual({ kubernetes: expect.stringMatching(/rootCABundle is set.* remove that field/) });
    expect(problems).toEqual([]);
    for (const empty of ['', '""']) expect(readMachineConfig(withBundle(plain, empty)).unfitFor).toBeUndefined();
  });

  it('does not get an issuing CA that the field does not verify', () => {
    expect(() => renderStage(withBundle(plain), [change], 'Issuing', options)).toThrow(/rootCABundle: is set/);
  });

  it.each(['Accepting', 'Issuing'] as const)('can be rolled back from %s', (stage) => {
    const reached = withBundle(renderStage(plain, [change], stage, options));

    expect(readMachineConfig(renderStage(reached, [back], 'Dropping', options)).kubernetes).toMatchObject({
      issuing: before.kubernetes.certificate,
      accepted: [],
    });
  });
});
