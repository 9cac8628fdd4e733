import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { parse } from 'yaml';
import type { Lab } from '../../../internal/lab/lab.ts';
import { createKubeClient, fromKubeconfig, listNodes } from '../../../pkg/kube/index.ts';
import { runInProcess } from '../../builders/cli.ts';
import type { Tab } from './browser.ts';

export const LAB = { controlPlanes: 1, workers: 1, bootSeconds: 1, talosVersion: '1.14.1' };

/** Starts at the list of clusters, starts a rotation of the default CAs, and stops at its hand-off. */
export async function planAndStart(tab: Tab): Promise<void> {
  const { page } = tab;
  await tab.see('In sync');
  await page.getByRole('link', { name: 'lab', exact: true }).press('Enter');
  await page.getByRole('button', { name: 'Rotate' }).press('Enter');
  const boxes = page.getByRole('group', { name: 'Targets' }).getByRole('checkbox');
  expect(await Promise.all([0, 1, 2, 3].map((index) => boxes.nth(index).isChecked()))).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect(await page.getByRole('checkbox', { name: /^Restart the workloads that need it/ }).isChecked()).toBe(true);
  await tab.inspect('start');
  await page.getByRole('button', { name: 'Review plan' }).press('Enter');
  await tab.see('Every talosconfig and kubeconfig from the old CAs stops working in Issuing');
  expect(await page.getByRole('dialog').textContent()).toContain('https://127.77.');
  await tab.see('You can abort the rotation until Issuing starts');
  const [warnings, start] = await Promise.all(
    [page.getByText(/^\d+ warnings?$/), page.getByRole('button', { name: 'Start rotation' })].map((each) =>
      each.boundingBox(),
    ),
  );
  expect(warnings?.y).toBeLessThan(Math.min(start?.y ?? 0, 400));
  await tab.inspect('plan');
  await tab.press('Start rotation');
  await tab.see('Action required');
}

/** Opens the panel with the operation's resource, which must show no secret from the given bundles and records. */
export async function checkResource(tab: Tab, stage: string, files: readonly string[]): Promise<void> {
  const yaml = tab.page.getByRole('region', { name: 'YAML' });
  expect(await yaml.count()).toBe(0);
  const summary = tab.page.getByText('TalosOperation resource');
  await summary.click();
  const text = await yaml.textContent();
  const { kind, metadata, status } = parse(text);
  expect([kind, status.stage, metadata.managedFields]).toEqual(['TalosOperation', stage, undefined]);
  const types = tab.page.getByRole('table', { name: 'Conditions' }).getByRole('rowheader');
  expect(await types.allTextContents()).toEqual(status.conditions.map(({ type }) => type));
  expect(status.conditions).not.toEqual([]);
  const keys = [...files.join('\n').matchAll(/(?:key|secret|token)"?: "?([\w.+/=]{20,})/g)].map(([, key]) => key);
  expect(keys.length).toBeGreaterThanOrEqual(9);
  for (const key of [...keys, 'PRIVATE KEY', btoa('-----BEGIN').slice(0, 12)]) expect(text).not.toContain(key);
  await tab.inspect(`resource-${stage}`);
  await summary.click();
  await yaml.waitFor({ state: 'detached' });
}

/** Continues from the hand-off, and verifies the report. `selection` holds the CLI options that select the cluster. */
export async function finish(
  tab: Tab,
  lab: Lab,
  { selection, user }: { selection: string[]; user: string },
): Promise<void> {
  const { page } = tab;
  expect(await readFile(await tab.download('Download talosconfig'), 'utf8')).toContain('contexts:');
  expect(await page.getByRole('button', { name: 'Complete hand-off' }).isDisabled()).toBe(true);
  const kubeconfig = await readFile(await tab.download('Download kubeconfig'), 'utf8');
  // A cluster directory already holds the new keys, so the UI asks for an export only with the controller.
  expect(await page.getByText('Only the controller has the new keys').count()).toBe(
    selection.includes('--dir') ? 0 : 1,
  );
  await tab.inspect('handoff');
  await page.reload();
  await tab.confirm('Complete hand-off');
  await page.locator('[aria-current=step]', { hasText: /Issuing|Dropping/ }).waitFor();

  lab.break('power-loss', 'w1');
  const status = page.getByRole('status').first();
  await status.filter({ hasText: /waiting for .*w1/ }).waitFor();
  // The cause shows only after a minute, so only the slower of the two journeys waits for it.
  if (selection.includes('--dir')) {
    await page.getByRole('row', { name: /w1.*Unreachable/ }).waitFor();
    expect(await status.textContent()).toMatch(/w1[\s\S]*(power|running)/i);
  }
  expect(await page.getByRole('button', { name: 'Abort' }).count()).toBe(0);
  lab.mend();

  await tab.see('Report (JSON)');
  await page.locator('.notice.success', { hasText: 'The Talos and Kubernetes CAs were replaced' }).waitFor();
  await page.getByRole('row', { name: /Talos API CA.*Refused/ }).waitFor();
  await tab.see(/^Workloads: \d+ working\.$/);
  await tab.inspect('completed');
  const [json, html] = [await tab.download('Report (JSON)'), await tab.download('Report (HTML)')];
  for (const file of [json, html]) {
    expect(await runInProcess(['operation', 'report', '--verify', file, ...selection])).toMatchObject({
      code: 0,
      stderr: '',
    });
  }
  const { report } = JSON.parse(await readFile(json, 'utf8'));
  expect(report).toMatchObject({ clusterName: 'lab', endpoint: expect.stringMatching(/^https:.*:6443$/) });
  expect(report.requestedBy).toContain(user);
  expect(report.signedBy.fingerprint).toBe(report.replaced[0].new);
  // Six services refused the old credentials: apid and kubelet on both nodes, trustd and kube-apiserver on one.
  expect(report.rejected).toHaveLength(6);
  expect(report.userActions).toContainEqual({
    time: expect.any(String),
    message: `${report.requestedBy} downloaded admin credentials`,
  });
  const client = createKubeClient(await fromKubeconfig(kubeconfig, { where: 'the download' }));
  expect(await listNodes(client).finally(() => client.close())).toHaveLength(2);

  await page.route('**/report.html', (route) => route.fulfill({ path: html, contentType: 'text/html' }));
  await page.goto(new URL('/report.html', page.url()).href);
  await tab.inspect('report');
  expect(tab.problems).toEqual([]);
}
