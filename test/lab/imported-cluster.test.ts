import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { shellQuote } from '../../pkg/files/index.ts';
import { Secret } from '../../pkg/pki/index.ts';
import { createTalosMachine, readTalosconfigFile, selectContext, type TalosMachine } from '../../pkg/talos/index.ts';
import { aTerraformState } from '../builders/terraform.ts';
import { builtIchor } from '../support/built-ichor.ts';
import { folderOf } from '../support/folder.ts';
import { withoutNotices } from '../support/notices.ts';
import { describeReal } from '../support/real.ts';
import { run } from '../support/run.ts';

/** This name needs shell quoting, so a suggested command fails if Ichor does not quote it. */
const DIRECTORY = "it's $(prod)";

async function onNode<T>(talosconfig: string, work: (node: TalosMachine) => Promise<T>): Promise<T> {
  const { endpoints, trust, credentials } = selectContext(await readTalosconfigFile(talosconfig), talosconfig);
  const node = createTalosMachine({ name: 'cp1', address: endpoints[0] ?? '', trust, credentials });
  return work(node).finally(() => node.close());
}

function suggested(text: string, command: string): string {
  return new RegExp(`ichor ${command} --.*`).exec(text)?.[0] ?? `echo no suggestion for ${command}; exit 99`;
}

describeReal('a cluster imported from Terraform', { loopback: true }, () => {
  it('is rehearsed, rotated, exported and repaired by pasting the suggested commands', async () => {
    await using home = await folderOf({});
    const at = (...path: string[]): string => join(home.path, ...path);
    const programs = `ichor() { ${[process.execPath, await builtIchor()].map(shellQuote).join(' ')} "$@"; }
      terraform() { printf '%s|' "$@" >> terraform.log; }`;
    const env = { HOME: home.path, TMPDIR: home.path, DIR: DIRECTORY, TALOSCONFIG: at('lab', 'talosconfig') };
    const sh = async (script: string, exitCode = 0): Promise<string> => {
      const { code, stdout, stderr } = await run('sh', ['-c', `${programs}\n${script}`], { cwd: home.path, env });
      expect(code, `${script}\n${stdout}${stderr}`).toBe(exitCode);
      return stdout + withoutNotices(stderr);
    };
    await sh('ichor lab up lab --control-planes 1 --workers 0 --boot-seconds 0.5');
    await using _labs = {
      [Symbol.asyncDispose]: async () => void (await sh('ichor lab down copy; ichor lab down lab')),
    };
    writeFileSync(at('state'), aTerraformState({ prod: readFileSync(at('lab', 'secrets.yaml'), 'utf8') }));

    expect(await sh('cat state | ichor cluster import --secrets - --dir "$DIR"')).toMatch(
      /^Imported cluster lab \(https:/,
    );
    expect(await sh('ichor lab up copy --from "$DIR" --boot-seconds 0.5')).toContain(
      'Read 1+0 nodes from the running cluster',
    );

    const talosconfig = at(DIRECTORY, 'talosconfig');
    const stale = (await onNode(talosconfig, (node) => node.configuration('active'))).config.expose();
    writeFileSync(at(DIRECTORY, 'controlplane.yaml'), stale);
    const plan = await sh('ichor cluster rotate-ca --ca talos --dir "$DIR" --yes', 5);
    await sh(suggested(plan, 'cluster credentials'));
    const summary = await sh('ichor cluster rotate-ca --dir "$DIR" --yes --follow');
    expect(plan).toMatch(/Will be stale: The Terraform state.*Will be stale.*controlplane\.yaml/s);
    expect(summary).toMatch(/The Terraform state.*controlplane\.yaml.*Replace every copy/s);

    const exported = await sh(
      suggested(summary.slice(summary.indexOf('The Terraform state')), 'cluster bundle-export'),
    );
    await sh(exported.slice(exported.indexOf('# Run this'), exported.indexOf('warning: the keys went')));
    const [resource, file] = [
      'module.talos.talos_machine_secrets.this["prod"]',
      /^Exported to (.*) \(/m.exec(exported)[1],
    ];
    expect(readFileSync(at('terraform.log'), 'utf8')).toBe(
      `state|pull|state|rm|${resource}|import|${resource}|${file}|plan|`,
    );
    const { crt, key } = parse(readFileSync(file, 'utf8')).certs.os;
    const changed = await sh('ichor cluster bundle-export --dir "$DIR" --format changed-fields --to -');
    expect(JSON.parse(changed)).toEqual({ 'certs.os.crt': crt, 'certs.os.key': key });

    await onNode(talosconfig, (node) => node.apply({ config: Secret.of('machine-config', stale), mode: 'NO_REBOOT' }));
    await expect.poll(() => onNode(env.TALOSCONFIG, (node) => node.version())).toBeDefined();
    const status = await sh('ichor cluster status --check --dir "$DIR"', 11);
    expect(status).toContain('cp1, talos: uses the retired CA');
    expect(status).toMatch(/if\s+that\s+key\s+leaked/);
    expect(await sh('ichor config apply --dir "$DIR"', 4)).toContain('--trust-retired-ca');
    await sh(`${suggested(status, 'config apply')} --yes`);
    await sh('ichor cluster status --check --dir "$DIR"');
    expect(await sh('ichor cluster status --check --expiry-days 400 --dir "$DIR"', 11)).toContain(
      'talosconfig is valid only until',
    );
    await expect(onNode(env.TALOSCONFIG, (node) => node.version())).rejects.toThrow(/untrusted/);
  });
});
