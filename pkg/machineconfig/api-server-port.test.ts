import { beforeAll, describe, expect, it } from 'vitest';
import { aMachineConfig, type ClusterMaterial, someMaterial } from '../../test/builders/machine-config.ts';
import { readApiServerPort, readMachineConfig } from './index.ts';

let material: ClusterMaterial;

beforeAll(async () => {
  material = await someMaterial('key2');
});

const ENDPOINT = '        endpoint: https://10.0.0.9:6443\n';

/** A legacy control plane config, with `line` added after the endpoint. */
const legacy = (line = '') => aMachineConfig({ material }).replace(ENDPOINT, `${ENDPOINT}${line}`);

/** A typed control plane config, with a KubeAPIServerConfig document that contains `line`. */
const typed = (line: string) =>
  `${aMachineConfig({ material, shape: 'typed' })}---\napiVersion: v1alpha1\nkind: KubeAPIServerConfig\n${line}`;

describe('the kube-apiserver port in a machine config', () => {
  it.each<[string, () => string, number]>([
    ['6443 when a legacy config sets none', () => legacy(), 6443],
    [
      'localAPIServerPort when a legacy config sets it',
      () => legacy('        localAPIServerPort: 7443 # behind a proxy\n'),
      7443,
    ],
    ['6443 when a legacy config has 0, which means unset', () => legacy('        localAPIServerPort: 0\n'), 6443],
    ['6443 when localAPIServerPort is empty', () => legacy('        localAPIServerPort:\n'), 6443],
    ['6443 without cluster.controlPlane', () => legacy().replace(`    controlPlane:\n${ENDPOINT}`, ''), 6443],
    ['6443 in a typed config without KubeAPIServerConfig', () => aMachineConfig({ material, shape: 'typed' }), 6443],
    ['6443 when the document sets none', () => typed('image: example.org/kube-apiserver:v1.36.3\n'), 6443],
    ['apiPort when KubeAPIServerConfig sets it', () => typed('apiPort: 8443\n'), 8443],
    ['allowed to be 1', () => typed('apiPort: 1\n'), 1],
    ['allowed to be 65535', () => legacy('        localAPIServerPort: 65535\n'), 65_535],
    [
      'taken from KubeAPIServerConfig even if the legacy field is set, as in Talos',
      () => `${legacy('        localAPIServerPort: 7443\n')}---\napiVersion: v1alpha1\nkind: KubeAPIServerConfig\n`,
      6443,
    ],
  ])('is read from the legacy or typed field, or has a default: it is %s', (_what, config, port) => {
    expect(readApiServerPort(config())).toBe(port);
    expect(readMachineConfig(config()).apiServerPort).toBe(port);
  });

  it('can be read from a config that has an invalid certificate elsewhere', () => {
    const broken = legacy('        localAPIServerPort: 7443\n').replace(/crt: .*/, 'crt: bm90IGEgY2VydGlmaWNhdGU=');

    expect(() => readMachineConfig(broken)).toThrow('machine.ca.crt');
    expect(readApiServerPort(broken)).toBe(7443);
  });

  it.each(['-1', '65536', '123456', '7443.0', '0x1D13', '07443', '7_443', '+7443', 'https', '"7443"'])(
    'is refused with its line and field unless it is a valid port in plain digits: %s',
    (text) => {
      const found = text === '"7443"' ? 'a string instead of a number' : text;
      const message = `expected a port, 1 to 65535 in plain digits, found ${found}`;

      const old = legacy(`        localAPIServerPort: ${text}\n`);
      const place = `cp1, line ${lineOf(old, 'localAPIServerPort')}, cluster.controlPlane.localAPIServerPort`;
      expect(() => readApiServerPort(old, 'cp1')).toThrow(
        expect.objectContaining({ kind: 'bad-value', message: `${place}: ${message}` }),
      );
      expect(() => readMachineConfig(old, 'cp1')).toThrow(`${place}: ${message}`);

      const document = typed(`apiPort: ${text}\n`);
      expect(() => readApiServerPort(document, 'cp1')).toThrow(
        `cp1, line ${lineOf(document, 'apiPort')}, KubeAPIServerConfig.apiPort: ${message}`,
      );
    },
  );

  it('is refused when KubeAPIServerConfig sets 0, which Talos does not treat as unset', () => {
    expect(() => readApiServerPort(typed('apiPort: 0\n'))).toThrow('KubeAPIServerConfig.apiPort: expected a port');
  });

  it('is undefined for a worker, even if its config has an invalid port', () => {
    const worker = aMachineConfig({ material, role: 'worker' });
    const other = worker.replace(ENDPOINT, `${ENDPOINT}        localAPIServerPort: nonsense\n`);
    expect(other).not.toBe(worker);

    expect(readMachineConfig(other).apiServerPort).toBeUndefined();
  });
});

function lineOf(config: string, field: string): number {
  return config.slice(0, config.indexOf(field)).split('\n').length;
}
