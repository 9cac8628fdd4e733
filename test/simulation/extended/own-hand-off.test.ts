import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { HANDOFF_ANNOTATION, handoffToken } from '../../../api/v1alpha1/index.ts';
import { failure } from '../../../internal/simulator/kube/index.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';

const KUBERNETES = { targets: ['kubernetes'] };

/** A controller in its own cluster, whose operation `ca` has reached the hand-off. */
async function atHandOff(rotation: object = KUBERNETES, { isOwn = true, annotations = {}, first = '' } = {}) {
  const cluster = await aManagedCluster(0, 1, undefined, isOwn);
  const { operations, management } = cluster;
  if (first) exited(await cluster.ichor(first));
  const spec = { clusterRef: { name: CLUSTER.name }, type: 'rotation', rotation };
  await operations.create('ca', { metadata: { annotations }, spec });
  const token = handoffToken((await cluster.until('ca', 'AwaitingCredentials')).caRotation);
  const read = () => operations.get('ca');
  return {
    ...cluster,
    token,
    read,
    wait: management.wait,
    annotate: () => operations.patch('ca', { metadata: { annotations: { [HANDOFF_ANNOTATION]: token } } }),
    async expectWaiting() {
      await management.wait(60_000);
      const { metadata, status } = await read();
      expect([status.stage, metadata.annotations?.[HANDOFF_ANNOTATION] || 'none']).toEqual([
        'AwaitingCredentials',
        'none',
      ]);
    },
    /** Denies these requests to the CLI. The controller's client uses no socket, and so still has its `doing`. */
    forbid(isDenied: (request) => boolean) {
      const { answer } = management.api;
      const spy = vi
        .spyOn(management.api, 'answer')
        .mockImplementation((request) =>
          !('doing' in request) && isDenied(request) ? failure(403, 'Forbidden', 'forbidden') : answer(request),
        );
      onTestFinished(() => spy.mockRestore());
      return () => spy.mockRestore();
    },
  };
}

const printed = (text: string, words: string): string => new RegExp(`ichor (cluster ${words}.*)`).exec(text)[1];

describe("the hand-off of the Kubernetes CA in the controller's own cluster", () => {
  it.each([
    ['a rotation', KUBERNETES],
    ['a leak response', { compromised: true }],
  ])('of %s ignores an annotation alone, and completes after the advised command', async (_name, rotation) => {
    const cluster = await atHandOff(rotation);
    const before = cluster.held();

    await cluster.annotate();

    await cluster.expectWaiting();
    const { status } = await cluster.read();
    expect(cluster.held()).toEqual(before);
    expect(status.advice).not.toContain('kubectl annotate');
    expect(status.advice).not.toContain(HANDOFF_ANNOTATION);
    expect(status.history.map(({ message }) => message).join()).toContain('removed the acknowledgement');
    exited(await cluster.run(printed(status.advice, 'credentials --acknowledge --merge')));
    await cluster.wait(600_000);
    const { conditions } = await cluster.until('ca', 'Completed');
    expect(conditions.map(({ type }) => type)).not.toContain('CredentialsUnsaved');
  });

  it.each(['credentials', 'bundle-export'])('offers and accepts a new annotation after %s', async (command) => {
    const cluster = await atHandOff();
    await cluster.annotate();
    await cluster.expectWaiting();

    exited(await cluster.ichor(`cluster ${command}`));

    await cluster.wait(6_000);
    expect((await cluster.read()).status.advice).toContain(`${HANDOFF_ANNOTATION}=${cluster.token}`);
    await cluster.expectWaiting();
    await cluster.annotate();
    await cluster.until('ca', 'Completed');
  });

  it('accepts an annotation that follows an export at once, and that export gives access afterwards', async () => {
    const cluster = await atHandOff({}, { first: 'cluster credentials --credentials-dir old' });
    exited(await cluster.ichor('cluster bundle-export --to export.yaml'));
    await cluster.annotate();
    await cluster.until('ca', 'Completed');

    exited(
      await cluster.run('cluster import --secrets export.yaml --talosconfig old/talosconfig --dir back --offline'),
    );
    exited(await cluster.run('cluster rotate --dir back --all --yes --follow --settle 1s'));
    exited(await cluster.run('cluster credentials --dir back'));
    const { findings } = JSON.parse(exited(await cluster.run('cluster status --dir back -o json')));
    expect(findings).toEqual([]);
  });

  it("counts neither a policy's export, a partial export, nor a certificate from a copied manifest", async () => {
    const cluster = await atHandOff(
      { targets: ['kubernetes', 'etcd-encryption'] },
      { annotations: { [ISSUED_ANNOTATION]: 'ab'.repeat(32) } },
    );
    const recipients = [await identityToRecipient(await generateX25519Identity())];
    await cluster.policy({ export: { recipients }, talosToken: { interval: '30d' } });
    await cluster.ichor('cluster bundle-export --format talosctl --to partial.yaml');
    await cluster.wait(30_000);
    expect(cluster.management.api.all('controllerrevisions')).toHaveLength(1);

    await cluster.annotate();

    await cluster.expectWaiting();
  });

  it('removes an annotation during a pause, and can be aborted', async () => {
    const cluster = await atHandOff();
    await cluster.operations.patch('ca', { spec: { paused: true } });

    await cluster.annotate();

    await cluster.expectWaiting();
    expect((await cluster.read()).status).toMatchObject({ phase: 'Paused', reason: 'PausedByUser' });
    exited(await cluster.ichor('operation abort ca --yes'));
  });

  it.each([
    ['alone', undefined],
    ['before the credentials were fetched', 'cluster credentials'],
  ])('does not count an annotation that a stopped controller finds, set %s', async (_name, command) => {
    const cluster = await atHandOff();

    await cluster.whileStopped(async () => {
      // An earlier release wrote no condition.
      const operation = await cluster.read();
      const conditions = operation.status.conditions.filter(({ type }) => type !== 'CredentialsUnsaved');
      await cluster.operations.replaceStatus(operation, { ...operation.status, conditions });
      await cluster.annotate();
      if (command) exited(await cluster.ichor(command));
    });

    await cluster.expectWaiting();
  });

  it('refuses an operator until an administrator has the credentials', async () => {
    const cluster = await atHandOff();
    const line = `cluster credentials --acknowledge -n ${CLUSTER.namespace} --cluster ${CLUSTER.name}`;
    async function asOperator() {
      const allow = cluster.forbid(({ path }) => /secrets|configmaps/.test(path));
      return await cluster.run(line, { answers: [true] }).finally(allow);
    }

    const refused = await asOperator();

    exited(refused, 'refused');
    expect(refused.stderr).not.toContain('kubectl');
    await cluster.expectWaiting();
    exited(await cluster.run(printed(refused.stderr, 'bundle-export')));
    await cluster.wait(6_000);
    exited(await asOperator());
    await cluster.until('ca', 'Completed');
  });

  it('refuses an acknowledgement in the UI until a download', async () => {
    const cluster = await atHandOff();
    const acknowledge = () => cluster.call('acknowledgeCredentials', { name: 'ca', handoffToken: cluster.token });

    await expect(acknowledge()).rejects.toThrow('would lock everyone out');

    await cluster.expectWaiting();
    await cluster.call('getCredentials', { name: 'ca' });
    await acknowledge();
    await cluster.until('ca', 'Completed');
  });

  it('records no certificate whose files could not be saved', async () => {
    const cluster = await atHandOff();
    mkdirSync(join(cluster.home, 'full/kubeconfig.new'), { recursive: true });
    writeFileSync(join(cluster.home, 'full/kubeconfig.new/file'), '');

    expect((await cluster.ichor('cluster credentials --credentials-dir full')).code).not.toBe(0);

    await cluster.annotate();
    await cluster.expectWaiting();
  });

  it('advises the export to a user who may not record the certificate', async () => {
    const cluster = await atHandOff();
    const allow = cluster.forbid(({ method, path }) => method === 'PATCH' && path.includes('talosoperations'));

    const { code, stdout, stderr } = await cluster.ichor('cluster credentials --acknowledge --yes').finally(allow);

    expect([code, stdout + stderr]).toEqual([4, expect.stringContaining('now needs an export')]);
    exited(await cluster.run(printed(stderr, 'bundle-export')));
    await cluster.annotate();
    await cluster.until('ca', 'Completed');
  });

  it.each([
    ['the Talos CA alone', { targets: ['talos'] }, true],
    ['a separate management cluster', KUBERNETES, false],
  ])('is not needed for %s, where an annotation is enough', async (_name, rotation, isOwn) => {
    const cluster = await atHandOff(rotation, { isOwn });
    expect((await cluster.read()).status.advice).toContain(HANDOFF_ANNOTATION);

    await cluster.annotate();

    await cluster.until('ca', 'Completed');
  });
});
