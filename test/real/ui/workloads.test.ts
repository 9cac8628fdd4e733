import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { Locator } from 'playwright-core';
import { expect, it } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken, MAX_NAMED_WORKLOADS } from '../../../api/v1alpha1/index.ts';
import { ROTATION_POLICY, TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { evidenceOf } from '../../../internal/engine/report/evidence.ts';
import { writeEvidence } from '../../../internal/store/evidence.ts';
import { objectsOf, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { PolicyWorld } from '../../builders/policy.ts';
import { anOperation } from '../../builders/rotation.ts';
import { describeReal } from '../../support/real.ts';
import { toolPath } from '../../tools/tools.ts';
import { startManagedLab } from '../controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../controller/management.ts';
import { launchBrowser, openTab, type Tab } from './browser.ts';
import { createMachine, createUser, createWithStatus, inDays, OPERATOR, serveObjects } from './kubernetes.ts';

const VAULT = { owner: 'vault/StatefulSet/vault', reason: 'its update strategy is OnDelete', procedure: 'vault' };
const DATABASE = { owner: 'db/Other/Cluster/orders', reason: 'an operator manages it', procedure: 'cloudnativepg' };
const LEFT = [VAULT.owner, DATABASE.owner, ...Array.from({ length: 52 }, (_, at) => `apps/Deployment/service-${at}`)];
const BROKEN = 'shop/Deployment/checkout';
const WORKING = { outcome: 'Working', reason: 'it has called the <b>API</b>' };
const DOWN = { outcome: 'Down', reason: '0 of 2 pods are ready', isFailing: true, readyBefore: 2 };

const { spec, status: atHandOff } = anOperation({
  stage: 'AwaitingCredentials',
  status: {
    rootCaBundle: { state: 'Published', changedAt: inDays(0) },
    staleWorkloads: { total: LEFT.length, owners: LEFT.slice(0, MAX_NAMED_WORKLOADS), details: [VAULT, DATABASE] },
    workloads: [{ owner: BROKEN, action: 'Restarted', readyBefore: 2 }],
  },
});

function completedWith(outcome: object): object {
  const workloads = [
    ...LEFT.map((owner) => ({ owner, action: 'Left', ...WORKING })),
    { owner: BROKEN, action: 'Restarted', ...outcome },
  ];
  const end = { stage: 'Done', reason: 'Completed' };
  return {
    ...{ ...end, phase: 'Completed', completedAt: inDays(0) },
    caRotation: { ...atHandOff.caRotation, workloads, workloadCheck: { judged: 'Logs' } },
    history: [{ ...end, time: inDays(0), message: `not restarted: ${LEFT.join(', ')}` }],
  };
}

/** Puts a stand-in for the rotation's record beside the bundle, so that an export is due. */
async function holdUnexportedRecord(client, store): Promise<void> {
  const { name } = (await store.readCluster()).spec.bundleSecretRef;
  await objectsOf(client, SECRET, store.namespace).patch(name, { stringData: { 'rotation.yaml': 'new keys' } });
}

async function bottomOf(locator: Locator): Promise<number> {
  const { y, height } = await locator.first().boundingBox();
  return y + height;
}

async function checkHandOff(tab: Tab, report: (status: object) => Promise<void>): Promise<void> {
  const card = tab.page.getByRole('region', { name: 'Before you complete the hand-off' });
  await tab.see('Complete hand-off');
  await tab.inspect('workloads-handoff');
  const button = await bottomOf(card.getByRole('button', { name: 'Complete hand-off' }));
  expect(button).toBeLessThan(900);
  for (const text of [
    'bundle-export',
    VAULT.owner,
    'db/Cluster/orders',
    'kubectl cnpg restart orders',
    'and 52 more',
    'service-7',
  ])
    expect(await bottomOf(card.getByText(text))).toBeLessThan(button);

  await tab.press('Complete hand-off');
  expect(await tab.page.getByRole('alertdialog').textContent()).toMatch(/Export the bundle.*vault.*and 52 more/s);
  await tab.inspect('workloads-confirmation');
  await tab.press('Cancel');
  await tab.page.getByRole('row', { name: /checkout.*check that its pods are ready/ }).waitFor();

  await report({
    caRotation: {
      ...atHandOff.caRotation,
      staleWorkloads: { total: 5, owners: LEFT.slice(0, 5).reverse(), details: [VAULT, DATABASE] },
    },
  });
  await card.getByText('and 52 more').waitFor({ state: 'detached' });
  expect(await card.locator('.step-workloads > li').last().textContent()).toMatch(/vault write/);
  expect(await tab.page.getByText('vault write').count()).toBe(1);
  await tab.inspect('workloads-handoff-short');
}

async function checkHold(tab: Tab, report: (status: object) => Promise<void>): Promise<void> {
  const awaited = [VAULT.owner, DATABASE.owner, LEFT[2]];
  await report({
    ...{ phase: 'Paused', reason: 'AwaitingWorkloadRestarts', message: 'waiting for their owners to restart them' },
    remedies: ['Take these steps.', 'Annotate them.'].map((description) => ({ action: 'fix', description })),
    caRotation: {
      ...atHandOff.caRotation,
      staleWorkloads: { total: 5, owners: LEFT.slice(0, 5), details: [VAULT, DATABASE], awaited },
    },
  });
  await tab.see('Both CAs work meanwhile');
  const rows = tab.page.getByRole('status').locator('.step-workloads > li');
  expect(await rows.allTextContents()).toEqual([
    expect.stringMatching(/^vault\/StatefulSet\/vault.*vault write.* && kubectl -n vault annotate(?!.*without rest)/),
    expect.stringMatching(/^db\/Cluster\/orders.*kubectl cnpg restart orders -n dbCopy$/),
    expect.stringMatching(/service-0.*rollout restart.*without restarting it.*annotate deployment\/service-0/),
  ]);
  expect(await tab.page.getByText('vault write').count()).toBe(1);
  await tab.inspect('workloads-hold');
}

async function checkResult(tab: Tab): Promise<void> {
  const { page } = tab;
  const [table, secrets, history] = ['Workloads', 'Secrets', 'History'].map((name) =>
    page.getByRole('region', { name }),
  );
  await tab.see(`The Talos and Kubernetes CAs were replaced, but ${BROKEN} is down`);
  await tab.inspect('workloads-result');
  expect(await page.locator('.notice.danger').textContent()).toMatch(/Workloads: 1 down, 54 working\.$/);
  expect(await table.getByRole('rowheader').allInnerTexts()).toEqual([BROKEN]);
  expect(await bottomOf(page.getByRole('region', { name: 'Next steps' }).getByText(BROKEN))).toBeLessThan(900);
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await table
    .getByRole('row', { name: /Restarted.*Down/ })
    .getByRole('button')
    .click();
  await tab.see('Copied');
  expect(await page.evaluate('navigator.clipboard.readText()')).toMatch(/^kubectl -n shop /);
  await table.getByText('54 workloads with nothing to do').click();
  await tab.see(WORKING.reason);

  expect(await secrets.getByRole('rowheader').count()).toBe(2);
  expect(await page.getByRole('region', { name: 'Next steps' }).locator('strong').allInnerTexts()).toEqual([BROKEN]);
  await tab.see('7 secrets not rotated');
  const lines = () =>
    history
      .locator('p')
      .evaluate((text) => Math.round(text.clientHeight / Number.parseFloat(getComputedStyle(text).lineHeight)));
  expect(await lines()).toBe(2);
  await tab.press('More');
  expect(await lines()).toBeGreaterThan(20);
}

/** A policy whose canary has rotated, and has these findings. */
function heldPolicy(findings: object[]): PolicyWorld['policy'] {
  const world = new PolicyWorld({ serviceAccount: { interval: '7d' }, rollout: { canary: 'lab' } }, ['lab', 'prod']);
  world.step();
  world.step(7 * 86_400_000);
  world.complete('lab');
  world.cluster('lab').status.findings = findings;
  world.step();
  return world.policy;
}

describeReal('55 workloads in the web UI', { tools: [...MANAGEMENT_TOOLS, 'kubectl'], programs: ['chromium'] }, () => {
  it('shows their steps at the hand-off, and then the one that is down', { timeout: 600_000 }, async () => {
    await using server = await startManagementCluster();
    await using managed = await startManagedLab(server);
    const { store } = managed;
    const { namespace } = store;
    for (const node of ['cp1', 'w1']) await createMachine(server.client, { namespace, name: 'lab' }, node);
    await holdUnexportedRecord(server.client, store);
    let operation = await store.createOperation({ name: 'rotate', spec: { ...spec, skipWorkloads: [BROKEN] } });
    async function report(status: object): Promise<void> {
      operation = await store.updateOperation(operation, { status: { ...atHandOff, ...status } });
    }
    await report({ reason: 'AwaitingCredentials', message: 'the new talosconfig and kubeconfig are ready' });
    const token = await createUser(server.client, { namespace, name: 'operator' }, OPERATOR);
    await using ui = await serveObjects(server, namespace);
    await using browser = await launchBrowser();
    await using tab = await openTab(browser, `${ui.url}/clusters/${namespace}/lab/operations/rotate#token=${token}`);
    await checkHandOff(tab, (status) => report({ ...operation.status, ...status }));
    const annotations = { [HANDOFF_ANNOTATION]: handoffToken(atHandOff.caRotation) };
    operation = await store.updateOperation(operation, { annotations });
    await checkHold(tab, report);

    const refusals = spec.caRotation.targets.map((target) => ({
      target,
      what: 'cp1',
      outcome: 'refused',
      message: '',
    }));
    await report({});
    await writeEvidence(store, evidenceOf({ operation, now: Date.now(), machines: [], refusals }));
    await report(completedWith(DOWN));
    await checkResult(tab);
    const { stdout } = await promisify(execFile)(toolPath('kubectl'), [
      '--kubeconfig',
      server.kubeconfig,
      '-n',
      namespace,
      'get',
      'talosoperations',
    ]);
    expect(stdout).toMatch(new RegExp(`FAILING.*Completed +${BROKEN}`, 's'));

    await report(completedWith({ ...DOWN, isFailing: false }));
    await tab.see('Alarm dismissed');

    await report(completedWith(WORKING));
    await tab.page.locator('.notice.success', { hasText: '55 working' }).waitFor();
    expect(await tab.page.locator('.danger').count()).toBe(0);

    const findings = [{ kind: 'WorkloadFailing', message: `${BROKEN} is down`, operation: 'rotate' }];
    await objectsOf(server.client, TALOS_CLUSTER, namespace).replaceStatus(await store.readCluster(), {
      observedGeneration: 1,
      observedAt: inDays(0),
      conditions: [],
      certificates: [],
      findings,
    });
    await tab.page.goto(ui.url);
    await tab.see('Workload failing');
    expect(await tab.page.getByRole('article').textContent()).toContain(`${BROKEN} is down`);

    await report(completedWith(DOWN));
    await tab.page.goto(`${ui.url}/clusters/${namespace}/lab`);
    await tab.page.getByRole('row', { name: /rotate.*Completed.*Workload failing/ }).waitFor();

    await createWithStatus(server.client, ROTATION_POLICY, { namespace, name: 'fleet' }, heldPolicy(findings));
    await tab.page.goto(`${ui.url}/policies`);
    await tab.see('Needs attention');
    await tab.inspect('held-policy');
    expect(await tab.page.locator('.notice.danger').textContent()).toContain(`on the canary lab, ${BROKEN} is down`);
    expect(await tab.page.getByRole('article').textContent()).not.toContain('Scheduled');
    expect(tab.problems).toEqual([]);
  });
});
