import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { differingTargets } from '../../../pkg/bundle/index.ts';
import { aNewBundle, bundleText } from '../../builders/own-bundle.ts';
import { bundleIn } from '../../e2e/end-state.ts';
import { startIchor, untilAudit } from '../../e2e/ichor-process.ts';
import { output } from '../../support/run.ts';
import { aLab, CURRENT } from './released-lab.ts';

/** Tests that the current `ichor` resumes from the state files that releases since 6e3ba07f write to the store. */
export function storedDocuments(released: () => string): void {
  it.concurrent('finishes a single-secret leak response during which an older release was killed', async () => {
    await using lab = await aLab();
    const { directory } = lab;
    const [source, next] = [join(directory, '../next.yaml'), await aNewBundle()];
    writeFileSync(source, bundleText(next), { mode: 0o600 });
    const rotate = (only: string) =>
      `cluster rotate --only ${only} --compromised --to ${source} --yes --follow --settle 1s`;
    const first = await lab.ask(released(), rotate('talos'));
    expect(first.code, first.stderr).toBe(0);
    // The status reads a copy, because the release continues here and need not read what the current program stores.
    await output('cp', ['-a', directory, join(directory, '../copy')]);
    const { findings } = (await lab.ask(CURRENT, 'cluster status --dir ../copy')).json;
    expect(findings.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['Exposed', 'Unfinished']));
    const old = startIchor([...rotate('talos-token').split(' '), '--dir', directory], {
      home: directory,
      program: released(),
    });
    await untilAudit(
      directory,
      old,
      0,
      (each) => each.operation !== first.json.operation.metadata.name && each.effect?.startsWith('apply-') === true,
    );
    old.kill9();
    expect(await old.ended, old.output()).toBe(137);
    expect(readdirSync(join(directory, 'documents')).sort().join()).toMatch(
      /confirmed-nodes.*leaked-secrets.*partial-rotation.*source-/,
    );

    const { code, stderr } = await lab.ask(CURRENT, rotate('talos-token'));

    expect(code, stderr).toBe(0);
    const differing = differingTargets(await bundleIn(directory), next);
    expect(differing).toEqual(TARGETS.filter((target) => !target.startsWith('talos')));
  }, 900_000);

  it.concurrent('recovers a cluster that an older release imported in the middle of a rotation', async ({ expect }) => {
    await using lab = await aLab();
    const { directory } = lab;
    const rotate = 'cluster rotate --only kubernetes-aggregator --yes --follow --settle 1s';
    const old = startIchor([...rotate.split(' '), '--dir', directory], { home: directory, program: released() });
    await untilAudit(directory, old, 0, (each) => each.effect === 'apply-config' && each.phase === 'after');
    old.kill9();
    expect(await old.ended, old.output()).toBe(137);
    // The config restarts the only API server. Without it, an import warns that it cannot see the rotation's Lease.
    let imported: Awaited<ReturnType<typeof lab.ask>>;
    await expect
      .poll(async () => {
        rmSync(join(directory, '../new'), { recursive: true, force: true });
        imported = await lab.ask(released(), 'cluster import --dir ../new --talosconfig talosconfig');
        return JSON.stringify(imported);
      })
      .not.toContain('could not check for an unfinished rotation');
    expect(imported.code, imported.stderr).toBe(0);
    expect(readdirSync(join(directory, '../new/documents'))).toContain('lost-rotation.yaml');
    const { findings } = (await lab.ask(CURRENT, 'cluster status --dir ../new')).json;
    expect(findings).toContainEqual(
      expect.objectContaining({ kind: 'Unfinished', targets: ['kubernetes-aggregator'] }),
    );

    const { code, stderr } = await lab.ask(CURRENT, `${rotate} --dir ../new`);

    expect(code, stderr).toBe(0);
    expect((await lab.ask(CURRENT, 'cluster status --check --dir ../new')).code).toBe(0);
  }, 900_000);
}
