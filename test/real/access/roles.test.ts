import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import { ROTATION_POLICY, type RotationPolicy, TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { EXPORT_REVISION } from '../../../internal/store/export-revision.ts';
import { collectionPath, exportRevisions, objectsOf, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { isKubeError, type KubeClient } from '../../../pkg/kube/index.ts';
import { RotationService } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { apiClient, callEveryRoute } from '../../support/api-client.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { run } from '../../support/run.ts';
import { usesKubernetesSource } from '../../tools/packaged-kubernetes.ts';
import { toolPath } from '../../tools/tools.ts';
import { eventually, startManagedLab } from '../controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../controller/management.ts';
import { startReplica } from '../controller/replica.ts';
import { writeTlsFiles } from '../ui/kubernetes.ts';
import { type InstalledChart, installChart, type User } from './installed-chart.ts';
import { annotated, createObjects, ROLES, type Role, WRITES } from './writes.ts';

const EDIT = {
  apiGroups: ['ichor.maesh.dev'],
  resources: [...WRITES.keys()].map(({ plural }) => plural),
  verbs: ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete'],
};
const READ_SECRETS = { apiGroups: [''], resources: ['secrets'], verbs: ['get'] };
const UI = ['ui.enabled=true', 'ui.tlsSecret=tls'];

/** Whether a request passes RBAC and admission. Any other failure means that the test itself is wrong. */
function isAllowed(request: Promise<unknown>): Promise<boolean> {
  return request.then(
    () => true,
    (error: unknown) => (isKubeError(error, 'forbidden') ? false : Promise.reject(error)),
  );
}

/**
 * Whether the MutatingAdmissionPolicy that fills in user names can be tested. It needs the Kubernetes that is built
 * from source, because the packaged one is too old.
 */
const FILLS_IN_NAMES = usesKubernetesSource();

describeReal("the chart's roles", { tools: [...MANAGEMENT_TOOLS, 'kubectl'], programs: ['helm'] }, () => {
  const stack = new AsyncDisposableStack();
  let server: ManagementCluster;
  beforeAll(async () => {
    server = stack.use(await startManagementCluster());
  });
  afterAll(() => stack.disposeAsync());

  describe('with the admission policies, on custom resources', () => {
    let namespace: string;
    let chart: InstalledChart;
    let users: Record<Exclude<Role, 'admin'>, User>;
    const clientOf = (role: Role): KubeClient => (role === 'admin' ? server.client : users[role].client);
    const kubectl = (user: User, ...args: string[]) =>
      run(toolPath('kubectl'), ['--kubeconfig', user.kubeconfig, ...args]);

    beforeAll(async () => {
      namespace = await server.newNamespace();
      await createObjects(server.client, namespace);
      chart = await installChart(server, namespace);
      users = {
        controller: chart.controller,
        viewer: await chart.addUser('viewer', 'viewer'),
        operator: await chart.addUser('operator', 'operator'),
        editor: await chart.addUser('editor', undefined, [EDIT]),
        keyholder: await chart.addUser('keyholder', undefined, [EDIT, READ_SECRETS]),
      };
      await eventually(() => objectsOf(users.keyholder.client, TALOS_OPERATION, namespace).list());
    });

    const cases = [...WRITES].flatMap(([type, rows]) =>
      rows.map(([request, body, allowed]) => [type.kind, request, JSON.stringify(body), allowed, type] as const),
    );
    it.each(cases)('the %s request %s %s is allowed only for roles: %s', async (kind, request, json, allowed, type) => {
      const [method, target] = request.split(' ') as ['POST' | 'PUT' | 'PATCH' | 'DELETE', string?];
      const given = json === undefined ? undefined : JSON.parse(json);
      const [name = ''] = target?.split('/') ?? [];
      const stored = method === 'PUT' ? await objectsOf<object>(server.client, type, namespace).get(name) : {};
      const fresh = method === 'POST' && {
        apiVersion: API_VERSION,
        kind,
        metadata: { ...given.metadata, name: 'new' },
      };
      const body = given && { ...stored, ...given, ...fresh };
      const admitted = [];
      for (const role of ROLES) {
        const sent = clientOf(role).request({
          method,
          path: [collectionPath(type, namespace), target].filter(Boolean).join('/'),
          query: { dryRun: 'All' },
          body,
          contentType: method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
          doing: request,
        });
        if (await isAllowed(sent)) admitted.push(role);
      }

      expect(admitted.join(' ')).toBe(allowed);
    });

    if (FILLS_IN_NAMES) {
      it("a hand-off or approval made with plain kubectl is annotated with the user's name", async () => {
        const dry = ['--dry-run=server', '-o', 'jsonpath={.metadata.annotations}'];
        const { operator } = users;

        const results = await Promise.all([
          kubectl(operator, 'annotate', 'top/handoff', 'ichor.maesh.dev/credentials-handoff=a', ...dry),
          kubectl(operator, 'annotate', 'rpol/pair', 'ichor.maesh.dev/approve=abc', ...dry),
          kubectl(
            operator,
            'patch',
            'top/waiting',
            '--type=merge',
            '-p',
            '{"spec":{"keyRotation":{"awaitApproval":false}}}',
            ...dry,
          ),
        ]);

        expect(results.map(({ stderr }) => stderr)).toEqual(['', '', '']);
        expect(results.map(({ stdout }) => JSON.parse(stdout))).toMatchObject(
          ['acknowledged-by', 'approved-by', 'approved-by'].map(
            (name) => annotated({ [name]: operator.name }).metadata.annotations,
          ),
        );
      });
    }

    it.each([
      [
        'rpol/plain',
        { etcdEncryption: { provider: 'aesgcm' } },
        /queued: it applies to prod after rewriting completes/,
      ],
      ['rpol/plain', { etcdEncryption: { interval: '1d' } }, /^$/],
      ['rpol/exporting', { etcdEncryption: { provider: 'aesgcm' } }, /^$/],
      ['top/rewriting', { keyRotation: { provider: 'aesgcm' } }, /past Accepting, so it keeps its key/],
      ['top/waiting', { keyRotation: { provider: 'aesgcm' } }, /^$/],
    ])('kubectl warns only if an encryption key edit cannot apply now: %s %j', async (object, spec, warning) => {
      const result = await kubectl(
        users.operator,
        'patch',
        object,
        '--type=merge',
        '-p',
        JSON.stringify({ spec }),
        '--dry-run=server',
      );

      expect(result).toMatchObject({ code: 0, stderr: expect.stringMatching(warning) });
    });

    it('without the mutating policy, a hand-off with no user name warns, and one with a false name fails', async () => {
      const type = {
        apiVersion: 'admissionregistration.k8s.io/v1',
        kind: 'MutatingAdmissionPolicyBinding',
        plural: 'mutatingadmissionpolicybindings',
      };
      if (FILLS_IN_NAMES) await objectsOf(server.client, type).delete(`confirmation-names.ichor.${namespace}`);
      const annotate = (...more: string[]) =>
        kubectl(
          users.operator,
          'annotate',
          'top/handoff',
          'ichor.maesh.dev/credentials-handoff=a',
          '--dry-run=server',
          ...more,
        );

      await eventually(async () =>
        expect(await annotate()).toMatchObject({ code: 0, stderr: expect.stringContaining('will not name you') }),
      );
      expect(await annotate(`ichor.maesh.dev/acknowledged-by=${users.operator.name}`)).toMatchObject({
        code: 0,
        stderr: '',
      });
      expect((await annotate('ichor.maesh.dev/acknowledged-by=ada')).stderr).toContain(
        `must then be ${users.operator.name}`,
      );
    });
  });

  it("let a namespace-scoped controller rotate a cluster and check UI users' roles, but not write unrelated objects", async () => {
    await using managed = await startManagedLab(server, { controlPlanes: 1, workers: 0 });
    const { namespace } = managed.store;
    const [home, other] = [await server.newNamespace(), await server.newNamespace()];
    const chart = await installChart(server, home, [`namespaces={${namespace}}`, ...UI]);
    const { certFile, keyFile, ca } = await writeTlsFiles(server.plane.directory);
    const flags = ['--ui-address=127.0.0.1:0', `--ui-tls-cert=${certFile}`, `--ui-tls-key=${keyFile}`, '--settle=1s'];
    await using replica = await startReplica(chart.controller.kubeconfig, [
      `--namespace=${home},${namespace}`,
      ...flags,
    ]);
    onTestFailed(() => console.log(replica.log()));
    const apiAs = (token: string | undefined) =>
      apiClient(`https://127.0.0.1:${/"uiPort":(\d+)/.exec(replica.log())?.[1]}`, { token, ca, grpc: true });

    const viewer = await chart.addUser('viewer', 'viewer', [], namespace);
    const operator = await chart.addUser('operator', 'operator', [], namespace);
    const editor = await chart.addUser('editor', undefined, [EDIT], namespace);
    const keyholder = await chart.addUser(
      'keyholder',
      'operator',
      [{ ...READ_SECRETS, verbs: ['get', 'list'] }],
      namespace,
    );
    const outsider = await chart.addUser('outsider', 'operator', [READ_SECRETS]);
    const routes = RotationService.methods.map(({ localName }) => localName);
    const except = (pattern: RegExp) => routes.filter((route) => !pattern.test(route));
    for (const [token, expected] of [
      [undefined, []],
      ['wrong', []],
      [outsider.token, ['getSession']],
      [viewer.token, except(/^(plan|create|pause|continue|delete|approve)|Credentials/)],
      [editor.token, except(/^approve|Credentials/)],
      [operator.token, except(/getCredentials/)],
      [keyholder.token, routes],
    ] as const) {
      // The target is invalid, so a call to plan or start a rotation fails just after its access check.
      const request = { namespace, cluster: 'lab', name: 'absent', caTargets: ['none'] };
      await eventually(async () => {
        const codes = await callEveryRoute(apiAs(token), request);
        expect(routes.filter((route) => /^(OK|NotFound|InvalidArgument)$/.test(codes[route] ?? ''))).toEqual(expected);
      });
      if (expected.length === 0 || token === outsider.token) continue;
      const { methods } = await apiAs(token).getPermissions(request);
      const writes = expected.filter((route) => !/^(list|watch|get(?!Cred))/.test(route));
      expect(methods.map((name) => name.toLowerCase()).sort()).toEqual(writes.map((name) => name.toLowerCase()).sort());
    }

    const { operation } = await apiAs(operator.token).createOperation({
      namespace,
      cluster: 'lab',
      caTargets: ['talos'],
    });
    const target = { namespace, cluster: 'lab', name: operation?.name ?? '' };
    await managed.until(target.name, { stage: 'AwaitingCredentials' });
    const { handoffToken } = await apiAs(keyholder.token).getCredentials(target);
    await apiAs(operator.token).acknowledgeCredentials({ ...target, handoffToken });
    await managed.until(target.name, { phase: 'Completed' });
    const confirmations = async (name: string) =>
      JSON.parse((await apiAs(viewer.token).getReport({ ...target, name })).json).report.confirmations;
    expect(await confirmations(target.name)).toEqual([`${operator.name} acknowledged the new credentials.`]);

    await managed.apply('keys', { type: 'key-rotation', caRotation: undefined, keyRotation: { awaitApproval: true } });
    await managed.until('keys', { reason: 'WaitingApproval' });
    const approve = [
      'cluster',
      'rotate-key',
      '--approve',
      '--cluster',
      'lab',
      '-n',
      namespace,
      '--kubeconfig',
      keyholder.kubeconfig,
      '--yes',
    ];
    const approved = await run(process.execPath, [await builtIchor({ withUi: true }), ...approve], {
      cwd: server.plane.directory,
      timeoutMs: 180_000,
    });
    expect(approved.code, approved.stderr).toBe(0);
    await managed.until('keys', { phase: 'Completed' });
    expect(await confirmations('keys')).toEqual([`${keyholder.name} approved the new keys.`]);

    await objectsOf(server.client, ROTATION_POLICY, namespace).create('weekly', {
      spec: {
        clusters: { names: ['lab'] },
        talosToken: { interval: '1s' },
        export: { recipients: [await identityToRecipient(await generateX25519Identity())] },
      },
    });
    await eventually(async () => expect(await managed.secrets.get('lab-export')).toBeDefined());
    await eventually(async () => {
      const policy = await objectsOf<RotationPolicy>(server.client, ROTATION_POLICY, namespace).get('weekly');
      expect(policy?.status?.clusters[0]?.lastRuns.map(({ kind }) => kind)).toContain('talosToken');
    });
    expect(replica.log()).not.toMatch(/forbidden|may write only/i);

    const secrets = objectsOf(chart.controller.client, SECRET, namespace);
    await managed.secrets.create('foreign', { stringData: { password: 'a' } });
    const labels = { 'ichor.maesh.dev/cluster': 'lab' };
    expect(
      await Promise.all(
        [
          secrets.patch('foreign', { metadata: { labels } }),
          secrets.delete('foreign'),
          secrets.create('token', { metadata: { labels }, type: 'bootstrap.kubernetes.io/token' }),
          objectsOf(chart.controller.client, SECRET, other).list(),
        ].map(isAllowed),
      ),
    ).toEqual([false, false, false, false]);

    const revisions = exportRevisions(chart.controller.client, managed.store);
    await revisions.add([], Buffer.from('sealed'), {});
    const [own] = await revisions.list();
    await revisions.remove(own);
    await objectsOf(server.client, EXPORT_REVISION, namespace).create('foreign', { revision: 1, data: {} });
    const others = objectsOf(chart.controller.client, EXPORT_REVISION, namespace);
    const writes = [others.delete('foreign'), others.create('unlabelled', { revision: 1, data: {} })];
    expect(await Promise.all(writes.map(isAllowed))).toEqual([false, false]);
  });
});
