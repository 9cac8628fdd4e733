import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { adminBindings, bootstrapTokens, tokenSecrets } from '../../../internal/engine/access/kubernetes.ts';
import { createAuditLog } from '../../../internal/engine/clients/audit-log.ts';
import { Ledger } from '../../../internal/engine/clients/ledger.ts';
import { itemText } from '../../../internal/rotation/access/model.ts';
import { requestToken } from '../../../pkg/kube/index.ts';
import { claimsOf } from '../../../pkg/pki/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { aNodeWithLogs } from '../../builders/logs.ts';
import { PLANTED } from '../../builders/planted-access.ts';
import { describeReal } from '../../support/real.ts';
import { run } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';
import { kubeconfigOf, startControlPlane } from './control-plane.ts';

describeReal(
  'the reports on clients and access, on a real API server',
  { tools: ['etcd', 'kube-apiserver', 'kubectl'] },
  () => {
    it('find certificate, token and rejected requests in the audit log, and list the objects that grant access', async () => {
      using folder = aFolder();
      const node = aNodeWithLogs();
      const [policy = '', log = '', kubeconfig = ''] = ['policy', 'log', 'config'].map((name) =>
        join(folder.path, name),
      );
      await writeFile(policy, `apiVersion: audit.k8s.io/v1\nkind: Policy\n${node.policy}`);
      await using plane = await startControlPlane({
        apiServerFlags: [`--audit-policy-file=${policy}`, `--audit-log-path=${log}`],
      });
      const client = plane.client();
      const objects = { '/api/v1/namespaces/default/serviceaccounts': { metadata: { name: 'ci' } }, ...PLANTED };
      for (const [path, body] of Object.entries(objects))
        await client.request({ method: 'POST', path, body, contentType: 'application/json', doing: 'create' });
      const token = await requestToken(client, 'default', 'ci');
      const config = JSON.parse(kubeconfigOf(client.server, plane.kubernetesCa, plane.admin));
      for (const user of [config.users[0].user, { token: token.expose() }, { token: 'expired' }]) {
        await writeFile(kubeconfig, JSON.stringify({ ...config, users: [{ name: 'test', user }] }));
        await run(toolPath('kubectl'), ['--kubeconfig', kubeconfig, 'get', '--raw=/api']);
      }
      const found = await Promise.all([bootstrapTokens(client, []), tokenSecrets(client), adminBindings(client)]);
      node.audit.set('kube-apiserver.log', await readFile(log));
      const ledger = new Ledger({ since: 0 });
      const audit = createAuditLog(ledger, 0);

      await audit.read(node.source, { now: Date.now(), signal: new AbortController().signal });

      const { uses, credentials } = ledger.snapshot();
      const tokenId = `JTI=${claimsOf(token).jti}`;
      const caller = { agent: expect.stringMatching(/^kubectl\//), address: '127.0.0.1', requests: 1 };
      expect(uses).toMatchObject([
        { ...caller, credential: 'certificate', credentialId: `X509SHA256=${plane.admin.certificate.fingerprint}` },
        { ...caller, user: 'system:serviceaccount:default:ci', credential: 'token', credentialId: tokenId },
        { ...caller, user: '(rejected)', credential: 'rejected' },
      ]);
      expect(credentials.get(tokenId)?.issuedAt).toBeLessThan(uses[1]?.firstSeen ?? 0);
      expect(audit.coverage()).toMatchObject({ skippedLines: 0, lacksCredentials: false, isFiltered: false });
      expect(found.flat().map(itemText)).toEqual([
        'bootstrap-token kube-system/bootstrap-token-plant1: groups system:bootstrappers, expires never',
        'token-secret default/ci: token of the ServiceAccount default',
        'cluster-admin User guest: ClusterRoleBinding guests',
      ]);
    });
  },
);
