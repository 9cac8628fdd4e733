import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { issueLeaf } from '../../../pkg/pki/index.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { createWitness } from '../journeys/witness.ts';
import { AUDIT_POLICY_FILE } from '../ports/quiet-logs.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';
import { aManagedCluster } from './managed-cluster.ts';

const LOGS_ALL = '{level: RequestResponse}';
const UNREADABLE = '[';
const ROTATE = 'cluster rotate --only etcd-encryption --yes';

function withAuditRules(real, rules: string | (() => string)) {
  return (options) => {
    const client = real.talos(options);
    const readFile = async (path, call) =>
      path === AUDIT_POLICY_FILE
        ? Buffer.from(`rules: [${typeof rules === 'string' ? rules : rules()}]`)
        : client.readFile(path, call);
    return { ...client, readFile };
  };
}

it.each([
  ['Metadata', true],
  ['RequestResponse', false],
])('a dry run under the audit level %s asks for Secrets: %s', async (level, isAsked) => {
  const cluster = await aCaCluster(1);
  const real = cluster.connect();
  const paths = [];
  const talos = withAuditRules(real, `{level: ${level}}`);
  const kube = (options) => {
    const client = real.kube(options);
    return {
      ...client,
      request: (request) => paths.push(`${request.method} ${request.path}`) && client.request(request),
    };
  };

  for (const target of ['talos-token', 'etcd-encryption']) {
    paths.length = 0;
    const run = await cluster.ichor(`cluster rotate --only ${target} --dry-run`, { ...real, talos, kube });
    const said = exited(run, isAsked || target === 'talos-token' ? 'ok' : 'refused');

    expect(
      paths.some((path) => /^(GET|PATCH|PUT) .*\/secrets/.test(path)),
      target,
    ).toBe(isAsked);
    expect(/into the audit log of cp1|could not search every Secret/.test(said), target).toBe(!isAsked);
  }
});

it.each([
  ['{level: Request}', 'kubernetes', 'refused', true],
  [UNREADABLE, 'kubernetes', 'declined', true],
  ['{level: Metadata}', 'kubernetes', 'declined', false],
  ['{level: Request}', 'etcd', 'declined', false],
] as const)(
  'register objects only to its own cluster that logs Secrets (%s, served under the %s CA)',
  async (rules, name, exit, objects) => {
    const cluster = await aCaCluster(1);
    const witness = createWitness(cluster.world);
    const [real, ca] = [witness.connect(), cluster.world.bundle[name]];
    const profile = { subject: { cn: 'management' }, usages: ['server'], ips: ['127.0.0.1'], validityMs: 3_600_000 };
    const { certificate, key } = await issueLeaf(ca, { ...profile, now: Date.now() });
    await using server = createServer({ cert: certificate.pem, key: key.expose() }, (_request, response) =>
      response.setHeader('content-type', 'application/json').end('{"metadata":{},"items":[]}'),
    ).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const entry = {
      server: `https://127.0.0.1:${server.address().port}`,
      'certificate-authority-data': btoa(ca.certificate.pem),
    };
    const config = {
      'current-context': 'm',
      contexts: [{ name: 'm', context: { cluster: 'm', user: 'm' } }],
      clusters: [{ name: 'm', cluster: entry }],
      users: [{ name: 'm', user: { token: 't' } }],
    };
    writeFileSync(join(cluster.path, 'management'), JSON.stringify(config));

    const connections = { ...real, talos: withAuditRules(real, rules) };
    const { environment, printed } = aCliEnvironment({ directory: cluster.path, answers: [false], connections });
    const args = ['cluster', 'register', '--kubeconfig', 'management'];
    const code = await witness.time.during(runCli(args, { ...environment, clock: witness.time.forUser() }));

    exited({ code, ...printed }, exit);
    expect((printed.stdout + printed.stderr).includes('into the audit log of cp1')).toBe(objects);
  },
);

async function anAuditedCluster() {
  const cluster = await aCaCluster(1);
  const under = (rules: string, line: string) => {
    const real = cluster.connect();
    return cluster.ichor(line, { ...real, talos: withAuditRules(real, rules) });
  };
  return { ...cluster, under };
}

it('refuses a key rotation that would log the Secrets, until the policy has the printed rule', async () => {
  const { under, world } = await anAuditedCluster();
  const { config } = world.planes()[0];

  const refused = await under(LOGS_ALL, ROTATE);

  exited(refused, 'refused');
  expect(refused.stderr).toContain('would copy Secrets, unencrypted, into the audit log of cp1');
  expect(world.planes()[0].config).toBe(config);
  const [rule] = /\{level: .*\}/.exec(refused.stderr);
  expect(exited(await under(`${rule}, ${LOGS_ALL}`, ROTATE))).not.toContain('into the audit log');
});

it.each([
  ['a leak response', LOGS_ALL, '--compromised'],
  ["a pair's key", LOGS_ALL, '--key-name r3-0a1b2c3d'],
  ['a policy that Ichor cannot read', UNREADABLE, ''],
])('only warns for %s', async (_, rules, option) => {
  const { under } = await anAuditedCluster();

  expect(exited(await under(rules, `${ROTATE} ${option}`.trim()))).toContain('into the audit log of cp1');
});

it('lets a rotation that has begun resume or abort, and the signing key rotate', async () => {
  const { ichor, under, path } = await anAuditedCluster();
  exited(await ichor(`${ROTATE} --await-approval`), 'handoff');
  exited(await under(LOGS_ALL, 'operation abort --yes'));
  exited(await ichor(`${ROTATE} --await-approval`), 'handoff');
  exited(await under(LOGS_ALL, 'cluster rotate --approve'));

  // A rotation record without its operation is resumed too.
  exited(await ichor(`${ROTATE} --await-approval`), 'handoff');
  rmSync(join(path, 'operations'), { recursive: true });
  exited(await under(LOGS_ALL, ROTATE));

  exited(await under(LOGS_ALL, 'cluster rotate --only service-account --dry-run'));
});

it("keeps the controller's key rotation pending until the policy has the advised rule", async () => {
  let rules = LOGS_ALL;
  const cluster = await aManagedCluster(0, 1, (real) => ({ ...real, talos: withAuditRules(real, () => rules) }));
  const before = cluster.held();
  await cluster.rotate('keys', { targets: ['etcd-encryption'] });

  const { stage, advice } = await cluster.until('keys', 'AuditLogsSecrets');
  expect([stage, cluster.held()]).toEqual(['Pending', before]);
  rules = `${/\{level: .*\}/.exec(advice)[0]}, ${LOGS_ALL}`;

  await cluster.until('keys', 'ReadOnlyDeploy');
});
