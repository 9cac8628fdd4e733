import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { installChart } from '../../real/access/installed-chart.ts';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { writeTlsFiles } from '../../real/ui/kubernetes.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { runIchor } from '../../support/real-cli.ts';
import { output } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';

const NEEDS = { tools: [...MANAGEMENT_TOOLS, 'kubectl'], programs: ['helm', 'chromium'] };

/** The values of a bundle or a rotation record: its tokens, and the keys and certificates in base64. */
const SECRET_VALUE = /(?<=: )([A-Za-z0-9+/_-]{40,}=*|[a-z0-9]{6}\.[a-z0-9]{16})$/gm;

describeReal('a user with the role ichor-operator', NEEDS, () => {
  const stack = new AsyncDisposableStack();
  let server: ManagementCluster;
  let tls: Awaited<ReturnType<typeof writeTlsFiles>>;
  beforeAll(async () => {
    server = stack.use(await startManagementCluster());
    tls = await writeTlsFiles(server.plane.directory);
  });
  afterAll(() => stack.disposeAsync());

  /** A lab named prod, with the chart and a controller in its namespace. */
  async function install() {
    await using parts = new AsyncDisposableStack();
    const managed = parts.use(await startManagedLab(server, { controlPlanes: 1, workers: 0 }, 'prod'));
    const { namespace } = managed.store;
    const chart = await installChart(server, namespace);
    const operator = await chart.addUser('operator', 'operator');
    const ui = ['--ui-address=127.0.0.1:0', `--ui-tls-cert=${tls.certFile}`, `--ui-tls-key=${tls.keyFile}`];
    const flags = ['-n', namespace, '--settle=1s', '--resync=5s', ...ui];
    // The UI's ClusterRole can belong to only one Helm release of a given name, so this controller runs as the
    // administrator.
    const replica = parts.use(await startReplica(server.kubeconfig, flags));
    const env = { KUBECONFIG: operator.kubeconfig, PATH: `${dirname(toolPath('kubectl'))}:${process.env.PATH}` };
    const started = parts.move();
    return {
      ...{ managed, namespace, operator },
      url: `https://127.0.0.1:${/"uiPort":(\d+)/.exec(replica.log())?.[1]}`,
      shell: (line) => output('sh', ['-c', line], { env }),
      ichor: (line, answers?) => runIchor(`${line} --kubeconfig ${operator.kubeconfig} --cluster prod`, { answers }),
      [Symbol.asyncDispose]: () => started.disposeAsync(),
    };
  }

  /** Runs a scheduled rotation up to its hand-off, and returns every value that the bundle Secret then holds. */
  async function leakDuringSchedule({ managed, namespace }) {
    await objectsOf(server.client, ROTATION_POLICY, namespace).create('often', {
      spec: { clusters: { names: ['prod'] }, certificateAuthorities: { maxAge: '1s' } },
    });
    await eventually(async () =>
      expect((await managed.store.listOperations()).map(({ status }) => status.reason)).toEqual([
        'AwaitingCredentials',
      ]),
    );
    const { data } = await managed.secrets.get('prod-bundle');
    const leaked = [data['secrets.yaml'], data['rotation.yaml']].flatMap((file) => atob(file).match(SECRET_VALUE));
    expect(leaked.length).toBeGreaterThanOrEqual(18);
    return leaked;
  }

  async function expectNoneRemains({ managed }, leaked) {
    const holders = (texts) => Object.keys(texts).filter((name) => leaked.some((value) => texts[name].includes(value)));
    expect(holders(Object.fromEntries(managed.lab.world.machines().map(({ name, config }) => [name, config])))).toEqual(
      [],
    );
    // The previous bundle is removed just after the operation completes.
    await eventually(async () => {
      const { data } = await managed.secrets.get('prod-bundle');
      expect(holders(Object.fromEntries(Object.entries(data).map(([name, file]) => [name, atob(file)])))).toEqual([]);
    });
    await managed.untilCondition('SecretsExposed', 'NoLeakedSecret');
  }

  it.concurrent('can respond to a leak during a scheduled rotation with kubectl alone', async () => {
    await using site = await install();
    const leaked = await leakDuringSchedule(site);

    await site.shell(`sed s/ichor-system/${site.namespace}/ docs/examples/leak-response.yaml | kubectl apply -f -`);
    await site.managed.until('rotate-everything', { reason: 'AwaitingCredentials' });
    const advice = await site.shell("kubectl get talosoperation rotate-everything -o jsonpath='{.status.advice}'");
    await site.shell(advice.match(/kubectl .* annotate talosoperation .*/)[0]);
    await site.shell('kubectl wait talosoperation/rotate-everything --for=condition=Complete --timeout=8m');

    await expectNoneRemains(site, leaked);
  });

  it.concurrent('can respond to a leak during a scheduled rotation in a browser', async () => {
    await using site = await install();
    const leaked = await leakDuringSchedule(site);
    await using browser = await launchBrowser();
    await using tab = await openTab(
      browser,
      `${site.url}/clusters/${site.namespace}/prod#token=${site.operator.token}`,
    );

    await tab.press('Respond to a leak');
    await tab.press('Review plan');
    await tab.see(/TalosCluster \S+\/prod$/);
    await tab.inspect('leak-plan');
    await tab.press('Start rotation');
    await tab.see('Rotation after a leak');
    const name = decodeURIComponent(new URL(tab.page.url()).pathname.split('/').at(-1));
    await site.managed.until(name, { reason: 'AwaitingCredentials' });
    await tab.see('Ask an administrator');
    await tab.inspect('leak-handoff');
    await tab.confirm('Complete hand-off');
    await site.managed.until(name, { phase: 'Completed' });
    await tab.see('All nine secrets were replaced');
    await tab.inspect('leak-completed');

    await expectNoneRemains(site, leaked);
    expect(tab.problems).toEqual([]);
  });

  it.concurrent('sees exposed secrets in kubectl get and the UI, and can run the advised command', async () => {
    await using site = await install();
    const { managed, shell } = site;
    const rotation = { compromised: true, targets: ['talos-token'] };
    await managed.apply('part', { type: 'rotation', caRotation: undefined, rotation });
    await managed.until('part', { phase: 'Completed' });
    await managed.untilCondition('Ready', 'NeedsAttention');

    expect(await shell('kubectl get taloscluster prod')).toMatch(/NeedsAttention.*Exposed/);
    await using browser = await launchBrowser();
    await using tab = await openTab(
      browser,
      `${site.url}/clusters/${site.namespace}/prod#token=${site.operator.token}`,
    );
    await tab.see('Leaked secrets are in use');
    expect(await tab.page.getByText('In sync').count()).toBe(0);
    await tab.inspect('exposed');
    await shell(await tab.page.locator('.command code', { hasText: 'kubectl' }).textContent());

    await managed.untilCondition('Ready', 'Healthy');
    await tab.page.getByText('Leaked secrets are in use').waitFor({ state: 'detached' });
    expect(tab.problems).toEqual([]);
  });

  it.concurrent('cannot start an operation if a rotation elsewhere has outdated the bundle', async () => {
    await using site = await install();
    const { managed, shell } = site;
    const rotate = 'cluster rotate --only bootstrap-token --yes --follow --settle 1s --dir';
    await output(process.execPath, [await builtIchor({ withUi: true }), ...rotate.split(' '), managed.lab.directory]);

    await managed.apply('late', { type: 'repair', caRotation: undefined });

    await managed.until('late', { phase: 'Pending', reason: 'BundleMismatch' });
    await eventually(async () => expect(await shell('kubectl get taloscluster prod')).toContain('StoreOutdated'));
  });

  it.concurrent('can explain, pause, resume, abort and acknowledge an operation with the CLI', async () => {
    await using site = await install();
    const { managed, ichor, shell } = site;
    await managed.apply('first');
    await managed.until('first', { reason: 'AwaitingCredentials' });

    const explained = await ichor('operation explain');
    expect(explained.stderr).toBe('');
    expect(explained.stdout.split('\n').slice(-6).join('\n')).toMatch(/AwaitingCredentials[\s\S]*--acknowledge/);
    await ichor('operation pause');
    await managed.until('first', { reason: 'PausedByUser' });
    await shell((await managed.operations.get('first')).status.advice.match(/kubectl .*/)[0]);
    await managed.until('first', { reason: 'AwaitingCredentials' });
    await ichor('operation resume');
    await ichor('operation abort --yes');
    await managed.untilGone('first');

    await managed.apply('second');
    await managed.until('second', { reason: 'AwaitingCredentials' });
    await expect(ichor('cluster credentials --acknowledge')).rejects.toThrow('annotate talosoperation second');
    expect((await managed.operations.get('second')).metadata.annotations ?? {}).toEqual({});
    await ichor('cluster credentials --acknowledge', [true]);
    await managed.until('second', { phase: 'Completed' });
  });
});
