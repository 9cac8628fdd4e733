import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { issueLeaf } from '../../../pkg/pki/index.ts';
import { startKubeServer } from '../../builders/kube-server.ts';
import { aKubeconfig } from '../../builders/kubeconfig.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';

/** A controller in the cluster that it manages: its API serves a certificate from the bundle's Kubernetes CA. */
async function aSelfHostedCluster() {
  const { world, management, home, run } = await aManagedCluster();
  const now = world.clock.now();
  const profile = { subject: { cn: 'api' }, usages: ['server'], ips: ['127.0.0.1'] };
  // It must be valid in virtual and in real time.
  const leafOf = (ca) => issueLeaf(ca, { ...profile, now, validityMs: Date.now() - now + 86_400_000 });
  let ca = world.bundle.kubernetes;
  const server = await startKubeServer({
    certificate: await leafOf(ca),
    async answer({ method, path, query, body, headers }) {
      const { kubernetes } = (await management.store.readState()).bundle;
      if (kubernetes.certificate.fingerprint !== ca.certificate.fingerprint) {
        ca = kubernetes;
        server.serve(await leafOf(ca));
      }
      if (path === '/api') return { json: { versions: ['v1'] } };
      const request = { method, path, query: Object.fromEntries(query), body, contentType: headers['content-type'] };
      const { status, body: json } = management.api.answer(request);
      return { status, json, headers: { connection: 'close' } };
    },
  });
  onTestFinished(() => server[Symbol.asyncDispose]());
  writeFileSync(join(home, 'mine'), (await aKubeconfig(ca, now, { server: server.url })).expose());
  return run;
}

const commandsIn = (text: string): string[] => text.match(/(?<=: )(ichor|export) [^>\n]+/g) ?? [];

it.each([
  ['KUBECONFIG', { KUBECONFIG: 'mine' }, '', {}],
  ['flags', {}, ' --kubeconfig mine --context admin@home', { isTerminal: true, size: { columns: 400, rows: 24 } }],
])(
  "a summary's commands work in order after the rotation has cut off the kubeconfig in %s",
  async (_name, given, flags, terminal) => {
    const run = await aSelfHostedCluster();
    const env = { ...given };

    const output = exited(await run(`cluster rotate-ca prod -n ichor --yes --follow${flags}`, { env, ...terminal }));

    const [restore, ...others] = commandsIn(output.slice(output.search(/^Operation \S+ completed/m)));
    expect(restore).toMatch(/^export KUBECONFIG=/);
    const refused = await run(`cluster status prod -n ichor${flags}`, { env });
    exited(refused, 'unreachable');
    expect(commandsIn(refused.stderr)).toEqual([restore]);
    expect(refused.stderr.includes('without --kubeconfig and without --context')).toBe(flags !== '');

    env.KUBECONFIG = restore.split('=')[1];
    expect(others.join()).toMatch(/bundle-export.*etcd backup/);
    for (const command of others) exited(await run(command.replace('ichor ', '').trim(), { env }));
  },
);

it('says that the controller stops at the hand-off after a time-out, and keeps a kubeconfig of another cluster', async () => {
  const { ichor } = await aManagedCluster();

  const stopped = exited(await ichor('cluster rotate-ca --yes --follow --timeout 10s'), 'timeout');

  expect(stopped).toMatch(/The controller stops at the hand-off\. .*ichor cluster credentials --acknowledge/);
  expect(exited(await ichor('cluster rotate-ca --yes --follow'))).not.toContain('KUBECONFIG');
});
