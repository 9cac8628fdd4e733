import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { MachineConfigError, readApiServerPort } from '../../../pkg/machineconfig/index.ts';
import { generateCluster } from '../../builders/talos-configs.ts';
import { folderOf } from '../../support/folder.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';

describeReal('the kube-apiserver port that Talos reads from a config', { tools: ['talosctl', 'configjudge'] }, () => {
  let directory: string;
  const generated = new Map<string, string>();

  beforeAll(async () => {
    directory = (await folderOf({})).path;
    for (const contract of ['v1.13', 'v1.14']) {
      generated.set(contract, (await generateCluster(contract, directory)).controlplane);
    }
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  const legacy = (value: string): string =>
    inserted('v1.13', /^ {8}endpoint: .*\n/m, `        localAPIServerPort: ${value}\n`);
  const typed = (value: string): string => inserted('v1.14', /^kind: KubeAPIServerConfig\n/m, `apiPort: ${value}\n`);

  /** Returns the output of `talosctl gen config` with `line` inserted after the line that matches `behind`. */
  function inserted(contract: string, behind: RegExp, line: string): string {
    const text = generated.get(contract) ?? '';
    const config = text.replace(behind, (found) => found + line);
    expect(config).not.toBe(text);
    return config;
  }

  /**
   * Returns the port that Talos reads and the port that Ichor reads, which is undefined if Ichor finds no valid port.
   */
  async function ports(config: string): Promise<[talos: number, ours: number | undefined]> {
    const file = join(directory, 'config.yaml');
    writeFileSync(file, config, { mode: 0o600 });
    const [judgement] = JSON.parse(await output(toolPath('configjudge'), [file])) as { apiServerPort: number }[];
    return [judgement?.apiServerPort ?? 0, oursOf(config)];
  }

  function oursOf(config: string): number | undefined {
    try {
      return readApiServerPort(config);
    } catch (error) {
      if (error instanceof MachineConfigError && error.kind === 'bad-value') return undefined;
      throw error;
    }
  }

  it('matches the port that Ichor reads, in legacy and in typed configs', async () => {
    expect(await ports(generated.get('v1.13') ?? '')).toEqual([6443, 6443]);
    expect(await ports(generated.get('v1.14') ?? '')).toEqual([6443, 6443]);
    expect(await ports(legacy('7443'))).toEqual([7443, 7443]);
    expect(await ports(typed('7443'))).toEqual([7443, 7443]);
    expect(await ports(legacy('0'))).toEqual([6443, 6443]);
    expect(await ports(legacy(''))).toEqual([6443, 6443]);
    expect(await ports(typed(''))).toEqual([6443, 6443]);
  });

  it('can be an out-of-range or oddly written number, for which Ichor reads no port', async () => {
    expect(await ports(typed('0'))).toEqual([0, undefined]);
    expect(await ports(typed('70000'))).toEqual([70_000, undefined]);
    expect(await ports(legacy('-1'))).toEqual([-1, undefined]);
    // Go parses a leading zero as octal, so reading the digits as decimal would give a different port.
    expect(await ports(legacy('016443'))).toEqual([7459, undefined]);
    expect(await ports(legacy('7_443'))).toEqual([7443, undefined]);
  });
});
