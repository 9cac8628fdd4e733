import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { APPROVE_ANNOTATION, ROTATION_POLICY, TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { getPolicy } from '../../../internal/operations/policy/approve.ts';
import { type ObjectName, objectsOf, openKubernetesStore } from '../../../internal/store/kubernetes/index.ts';
import { anOperation } from '../../builders/rotation.ts';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { enter, launchBrowser, openTab } from '../../real/ui/browser.ts';
import {
  condition,
  createCluster,
  createMachine,
  createUser,
  createWithStatus,
  inDays,
  OPERATOR,
  secretReader,
  serveObjects,
  VIEWER,
} from '../../real/ui/kubernetes.ts';
import { apiClient, callEveryRoute } from '../../support/api-client.ts';
import { describeReal } from '../../support/real.ts';

const READS = [
  'getSession',
  'listClusters',
  'getCluster',
  'watchClusters',
  'watchCluster',
  'getOperation',
  'listOperations',
  'watchOperation',
  'getReport',
  'listPolicies',
  'getPermissions',
];
const WRITES = [
  'planOperation',
  'createOperation',
  'pauseOperation',
  'continueOperation',
  'deleteOperation',
  'acknowledgeCredentials',
  'approveKeyRevision',
];
const MARKUP = '<b>w1</b> has <i>another</i> etcd CA';
const INVALID = 'spec.etcdEncryption.keySecretRef: Secret mine not found';

/** Three clusters: one with a pending approval, one that is rewriting, and one with an expiring CA. */
async function createFleet({ client }: ManagementCluster, namespace: string): Promise<void> {
  const [prod, staging] = [
    { namespace, name: 'prod' },
    { namespace, name: 'staging' },
  ];
  await createCluster(client, prod, { ageDays: 900, holding: { Drifted: MARKUP, BundleBackupStale: 'stale' } });
  await createCluster(client, staging);
  await createCluster(client, { namespace, name: 'edge' }, { ageDays: 3_620 });
  for (const cluster of [prod, staging]) for (const node of ['cp1', 'w1']) await createMachine(client, cluster, node);
  const pair = { role: 'Active', revision: 4, phase: 'WaitingApproval', checkValue: 'abc123', standby: 'Prepared' };
  const waiting = { state: 'Waiting', reason: 'WaitingApproval', message: 'the Standby is prepared', pair };
  await createWithStatus(
    client,
    ROTATION_POLICY,
    { namespace, name: 'pair' },
    {
      spec: {
        clusters: { names: ['prod'] },
        etcdEncryption: { deterministic: { rootSecretRef: { name: 'root' }, replicationGroupID: 'a' } },
      },
      status: {
        clusters: [
          { name: 'prod', ...waiting, adoptedAt: inDays(-30), nextRun: inDays(3), revision: 3, runs: 4, lastRuns: [] },
        ],
      },
    },
  );
  const invalid = { name: 'edge', state: 'Waiting', reason: 'InvalidPolicy', message: 'see the Ready condition' };
  await createWithStatus(
    client,
    ROTATION_POLICY,
    { namespace, name: 'weekly' },
    {
      spec: {
        clusters: { names: ['edge'] },
        etcdEncryption: {},
        certificateAuthorities: {},
        windows: [{ schedule: '0 4 * * SUN', duration: '4h' }],
      },
      status: {
        conditions: [condition('Ready', 'False', 'InvalidPolicy', INVALID)],
        clusters: [{ ...invalid, adoptedAt: inDays(-30), revision: 0, runs: 0, lastRuns: [] }],
      },
    },
  );
  const store = openKubernetesStore({ client }, staging);
  const created = await store.createOperation({
    name: 'keys',
    spec: { ...anOperation().spec, type: 'KeyRotation', caRotation: undefined },
  });
  const rewrite = { step: 'Promote' as const, round: 1, total: 2_000, done: 1_250, failed: [] };
  const keyRotation = { targets: ['etcd-encryption' as const], applied: [], inFlight: [], history: [], rewrite };
  await store.updateOperation(created, {
    status: { ...created.status, phase: 'InProgress', stage: 'Rewriting', message: MARKUP, keyRotation },
  });
}

describeReal("the controller's web UI on stored objects", { tools: MANAGEMENT_TOOLS, programs: ['chromium'] }, () => {
  const stack = new AsyncDisposableStack();
  let server: ManagementCluster;
  let browser: Browser;
  let ui: { url: string; ca: string };
  let namespace: string;
  beforeAll(async () => {
    server = stack.use(await startManagementCluster());
    browser = stack.use(await launchBrowser());
    namespace = await server.newNamespace();
    await createFleet(server, namespace);
    ui = stack.use(await serveObjects(server));
  });
  afterAll(() => stack.disposeAsync());

  const callAs = (token: string | undefined) =>
    callEveryRoute(apiClient(ui.url, { token, ca: ui.ca, grpc: true }), {
      namespace,
      cluster: 'edge',
      name: 'absent',
    });

  it.each([undefined, 'wrong'])('rejects every API route as unauthenticated if the token is %s', async (token) => {
    expect(new Set(Object.values(await callAs(token)))).toEqual(new Set(['Unauthenticated']));
  });

  it.each([
    ['viewer', VIEWER, READS],
    ['operator', [...OPERATOR, secretReader('prod-bundle')], [...READS, ...WRITES]],
    ['admin', [...OPERATOR, secretReader('edge-bundle')], [...READS, ...WRITES, 'getCredentials']],
    ['outsider', [...OPERATOR, secretReader('edge-bundle')], ['getSession']],
  ])('gives the %s exactly the routes that RBAC allows', async (name, rules, expected) => {
    const home = name === 'outsider' ? await server.newNamespace() : namespace;
    const token = await createUser(server.client, { namespace: home, name }, rules);

    await eventually(async () => {
      const admitted = Object.entries(await callAs(token)).filter(([, code]) => code !== 'PermissionDenied');
      expect(admitted.map(([route]) => route).sort()).toEqual(expected.toSorted());
      expect(admitted.filter(([, code]) => code !== 'OK' && code !== 'NotFound')).toEqual([]);
    });
  });

  it('shows no cluster from a namespace that the user cannot access', async () => {
    const home = await server.newNamespace();
    await using tab = await openTab(browser, ui.url);
    await enter(tab, 'Token', 'wrong');
    await tab.see('The token was rejected');
    await tab.inspect('sign-in');
    await enter(tab, 'Token', await createUser(server.client, { namespace: home, name: 'viewer' }, VIEWER));
    await tab.see('Choose a namespace');
    await enter(tab, 'Namespace', namespace);
    await tab.see(`cannot watch talosclusters in namespace ${namespace}`);
    await enter(tab, 'Namespace', home);
    await tab.see('No clusters');
    await tab.inspect('empty');

    expect(tab.problems).toEqual([]);
  });

  it('follows clusters as they are added, changed and removed', async () => {
    const home = await server.newNamespace();
    const clusters = objectsOf(server.client, TALOS_CLUSTER, home);
    const token = await createUser(server.client, { namespace: home, name: 'viewer' }, VIEWER);
    await using tab = await openTab(browser, `${ui.url}/#token=${token}`);
    const link = (name: string) => tab.page.getByRole('link', { name, exact: true });
    await enter(tab, 'Namespace', home);
    await tab.see('No clusters');

    for (const name of ['east', 'west']) await createCluster(server.client, { namespace: home, name });
    await link('west').waitFor();
    const east = { namespace: home, name: 'east' };
    await openKubernetesStore(server, east).createOperation({ name: 'rotate', spec: anOperation().spec });
    await tab.see('View rotation');
    expect(await link('west').count()).toBe(1);
    await clusters.delete('west');
    await link('west').waitFor({ state: 'detached' });

    await link('east').click();
    await link('rotate').waitFor();
    await createMachine(server.client, east, 'w7');
    await tab.see('w7');
    await clusters.delete('east');
    await tab.see(`TalosCluster ${home}/east not found`);
    expect(tab.problems).toEqual([]);
  });

  it('shows a read-only user the policies and the state of a pair, without any action button', async () => {
    const token = await createUser(server.client, { namespace, name: 'reader' }, VIEWER);
    await using tab = await openTab(browser, `${ui.url}/#token=${token}`);
    const { page } = tab;
    const controls = () => page.getByRole('main').getByRole('button').allTextContents();
    const open = async (path: string, text: string) => {
      await Promise.all([page.waitForResponse(/GetPermissions/), page.goto(`${ui.url}${path}`)]);
      await tab.see(text);
    };
    await enter(tab, 'Namespace', namespace);
    await tab.see('Invalid policy');

    await page.getByRole('link', { name: 'Policies' }).click();
    for (const text of [INVALID, 'The Standby is prepared', 'abc123', 'you need approve']) await tab.see(text);
    expect(await page.locator('.figures dd').allTextContents()).toEqual(['2', '1', '2', '0']);
    expect(await controls()).toEqual([]);
    await tab.inspect('policies');
    await page.setViewportSize({ width: 390, height: 800 });
    const [onPhone] = await page.getByRole('row', { name: /^prod/ }).allInnerTexts();
    expect(onPhone).toMatch(/Last rotation: .*Next rotation: .*\d/s);

    await open(`/clusters/${namespace}/edge`, 'The policy weekly is invalid');
    expect(await controls()).toEqual([]);
    await open(`/clusters/${namespace}/staging/operations/keys`, '1,250 of 2,000 objects');
    expect(await controls()).toEqual([]);
    expect((await page.goto(`${ui.url}/nothing`))?.status()).toBe(404);
    await tab.see('There is no page at this address');
    expect(tab.problems).toEqual([]);
  });

  it("shows a cluster-wide error only once, and each node's health during a rotation", async () => {
    const home = await server.newNamespace();
    const [down, busy] = ['down', 'busy'].map((name) => ({ namespace: home, name })) as [ObjectName, ObjectName];
    const error = 'no control plane answers on port 50000';
    await createCluster(server.client, down, { ready: condition('Ready', 'False', 'Unreachable', error) });
    const rotating = condition('Ready', 'Unknown', 'CARotationInProgress', 'operation rotate is running');
    await createCluster(server.client, busy, { ready: rotating });
    for (const [node, problem] of Object.entries({ cp1: '', w1: 'the disk is full', w2: 'no CNI', w3: 'no CNI' })) {
      await createMachine(server.client, down, node, [condition('Ready', 'Unknown', 'Unreachable', error)]);
      await createMachine(server.client, busy, node, [
        rotating,
        condition('Healthy', problem ? 'False' : 'True', 'NodeNotReady', problem),
      ]);
    }
    const token = await createUser(server.client, { namespace: home, name: 'viewer' }, VIEWER);
    await using tab = await openTab(browser, `${ui.url}/clusters/${home}/down#token=${token}`);
    const health = () => tab.page.locator('tbody td:last-child').allInnerTexts();

    await expect.poll(health, { timeout: 120_000 }).toEqual(Array(4).fill('Unknown'));
    expect(await tab.page.getByText(error).count()).toBe(1);
    await tab.page.goto(`${ui.url}/clusters/${home}/busy`);
    await expect
      .poll(health, { timeout: 120_000 })
      .toEqual(['Not ready\n\nthe disk is full', 'Not ready', 'Not ready', 'Ready']);
    expect(await tab.page.getByText('no CNI').count()).toBe(1);
    await tab.inspect('nodes');
    expect(tab.problems).toEqual([]);
  });

  it("shows a blocked operation's remedies as commands to copy, and marks a refused operation as refused", async () => {
    const at = { namespace: await server.newNamespace(), name: 'prod' };
    const node = 'worker-large-eu-central-1a-07.nodes.internal.example.com';
    await createCluster(server.client, at);
    for (const name of ['cp1', node]) await createMachine(server.client, at, name);
    const store = openKubernetesStore(server, at);
    const createIn = async (name: string, status: object) => {
      const created = await store.createOperation({ name, spec: anOperation().spec });
      await store.updateOperation(created, { status: { ...created.status, ...status } });
    };
    const token = await createUser(server.client, { namespace: at.namespace, name: 'operator' }, OPERATOR);
    await using tab = await openTab(browser, `${ui.url}/clusters/${at.namespace}/prod#token=${token}`);
    const { page } = tab;

    const fix = { action: 'fix', description: 'Name a Secret that exists.' };
    await createIn('typo', { reason: 'SourceRefused', message: 'Secret missing not found', remedies: [fix] });
    await page.getByRole('row', { name: /typo.*Refused/ }).waitFor();
    await page.getByRole('button', { name: 'Rotate', exact: true }).waitFor();
    await tab.inspect('refused');

    const patch = `{"spec":{"excludeNodes":["${node}"]}}`;
    const args = ['operation', 'resume', '--exclude-node', node];
    await createIn('rotate-20260101-120000', {
      ...{ phase: 'Paused', stage: 'Dropping', reason: 'MachineUnknown', message: `cannot reach ${node}` },
      remedies: [
        { action: 'power-on', description: `Power on ${node}.` },
        { action: 'run', description: `Continue without ${node}.`, args, patch },
      ],
    });
    await page.getByRole('link', { name: 'View rotation' }).click();
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    const copied = [];
    for (const index of [0, 1]) {
      await page.locator('.command button').nth(index).click();
      await page.locator('.command').nth(index).getByText('Copied').waitFor();
      copied.push(await page.evaluate('navigator.clipboard.readText()'));
    }

    expect(copied).toEqual([
      `ichor ${args.join(' ')} -n ${at.namespace} --cluster prod`,
      `kubectl -n ${at.namespace} patch talosoperation rotate-20260101-120000 --type merge -p '${patch}' --field-manager=flux-client-side-apply`,
    ]);
    expect(await page.getByRole('button', { name: 'Abort' }).count()).toBe(0);
    await tab.inspect('blocked');
    expect(tab.problems).toEqual([]);
  });

  it('shows a resume and an abort that no controller has seen', async () => {
    await using managed = await startManagedLab(server);
    const { store } = managed;
    const at = { namespace: store.namespace };
    const created = await store.createOperation({ name: 'new', spec: anOperation().spec });
    const paused = { phase: 'Paused', reason: 'PausedByUser', message: 'paused' };
    await store.updateOperation(created, { status: { ...created.status, ...paused }, finalizers: [] });
    const token = await createUser(server.client, { namespace: at.namespace, name: 'operator' }, OPERATOR);
    await using tab = await openTab(browser, `${ui.url}/clusters/${at.namespace}/lab/operations/new#token=${token}`);

    await tab.see('the operation was resumed');
    await tab.confirm('Abort');
    await tab.see('The abort is complete');
    await tab.page.reload();
    await tab.see('aborted the operation before it had changed anything');
    expect(tab.problems).toEqual([]);
  });

  it('shows one notice for findings that share a cause, and never shows a cluster with an outdated status as in sync', async () => {
    const at = { namespace: await server.newNamespace(), name: 'prod' };
    const error = 'untrusted-server: cp1 presented a certificate of another CA';
    const spec = { endpoints: ['127.0.0.1'], bundleSecretRef: { name: 'bundle' } };
    const findings = [
      { kind: 'Exposed', message: 'the leak response leak is refused: Secret mine not found', operation: 'leak' },
      { kind: 'StoreOutdated', message: 'the control planes and the bundle hold different secrets (talos)' },
      { kind: 'Unreadable', message: 'the list of nodes is incomplete', detail: error, causedBy: 'StoreOutdated' },
    ];
    const choices = [
      {
        label: 'The cluster was rotated from elsewhere',
        description: 'Import it.',
        commands: ['ichor cluster import'],
      },
      { label: 'The control planes got an old config', description: 'Apply a current one.', commands: [] },
    ];
    const next = { description: 'Find out which of these happened.', commands: [], choices };
    const conditions = [condition('Ready', 'False', 'Unreachable', error)];
    const status = { observedAt: inDays(-2 / 1_440), certificates: [], findings, next, conditions };
    await createWithStatus(server.client, TALOS_CLUSTER, at, { spec, status });
    const old = { observedAt: inDays(-1), certificates: [], findings: [] };
    await createWithStatus(server.client, TALOS_CLUSTER, { ...at, name: 'old' }, { spec, status: old });
    const store = openKubernetesStore(server, at);
    const response = { ...anOperation().spec, type: 'Rotation', rotation: { compromised: true } };
    const created = await store.createOperation({ name: 'leak', spec: response });
    await store.updateOperation(created, { status: { ...created.status, reason: 'SourceRefused' } });
    const token = await createUser(server.client, { namespace: at.namespace, name: 'viewer' }, VIEWER);
    await using tab = await openTab(browser, `${ui.url}/clusters/${at.namespace}/prod#token=${token}`);
    const { page } = tab;

    await page.getByRole('row', { name: /leak.*Refused.*Leak response/ }).waitFor();
    await tab.see(/Last checked \d+ min ago/);
    expect(await page.locator('.notice strong').allInnerTexts()).toEqual([
      'A leak response was refused',
      'The secrets bundle does not match the cluster',
      'Next step',
    ]);
    expect(await page.locator('.choices .choice').allInnerTexts()).toEqual(choices.map(({ label }) => label));
    expect(await page.getByText(error).isVisible()).toBe(false);
    await page.getByText('Details').click();
    expect(await page.getByText(error).isVisible()).toBe(true);
    await tab.inspect('causes');

    await page.goto(`${ui.url}/clusters/${at.namespace}/old`);
    await tab.see('the controller has not checked this cluster since');
    expect(await page.getByText('In sync').count()).toBe(0);
    expect(tab.problems).toEqual([]);
  });

  it('escapes HTML in findings, lets a user approve a key revision, and shows re-encryption progress', async () => {
    const token = await createUser(server.client, { namespace, name: 'approver' }, OPERATOR);
    await using tab = await openTab(browser, `${ui.url}/#token=${token}`);
    await enter(tab, 'Namespace', namespace);
    for (const text of ['CA expires soon', 'Drift', 'Backup stale', 'Approval pending', 'Next run'])
      await tab.see(text);
    await tab.inspect('clusters');

    await tab.page.getByRole('link', { name: 'prod' }).click();
    await tab.see(MARKUP);
    await tab.see(`ichor cluster bundle-export -n ${namespace} --cluster prod`);
    await tab.inspect('cluster');
    await tab.page.getByRole('button', { name: 'Approve' }).waitFor();
    const store = openKubernetesStore(server, { namespace, name: 'prod' });
    const spec = { ...anOperation().spec, type: 'KeyRotation', caRotation: undefined };
    const created = await store.createOperation({ name: 'revision-4', spec });
    await store.updateOperation(created, {
      status: { ...created.status, phase: 'InProgress', stage: 'Accepting', reason: 'WaitingApproval' },
    });
    await tab.page.getByRole('link', { name: 'revision-4' }).click();
    await tab.page.getByRole('heading', { name: 'revision-4' }).waitFor();
    await tab.confirm('Approve');
    await tab.see('Key revision 4 is approved');
    await eventually(async () =>
      expect((await getPolicy(server.client, { namespace, name: 'pair' })).metadata.annotations).toEqual({
        [APPROVE_ANNOTATION]: 'abc123',
        'ichor.maesh.dev/approved-by': `system:serviceaccount:${namespace}:approver`,
      }),
    );

    await tab.page.getByRole('link', { name: 'Clusters' }).first().click();
    await tab.page
      .getByRole('article')
      .filter({ hasText: 'staging' })
      .getByRole('link', { name: 'View rotation' })
      .click();
    await tab.see('1,250 of 2,000 objects');
    await tab.see(MARKUP);
    await tab.inspect('rewrite');
    expect(await tab.page.getByText('credentials').count()).toBe(0);
    expect(tab.problems).toEqual([]);
  });
});
