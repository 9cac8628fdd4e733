import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFailed } from 'vitest';
import { parse } from 'yaml';
import { DEFINITIONS } from '../../../api/generate/files.ts';
import { CA_STAGES, KEY_STAGES } from '../../../api/v1alpha1/index.ts';
import { type OperationResource, TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { readKeyRecord } from '../../../internal/store/key-record.ts';
import { collectionPath, objectsOf } from '../../../internal/store/kubernetes/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type ManagedLab, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { checkOutRelease, RELEASES } from '../../support/released-ichor.ts';

const SPECS = {
  cas: { caRotation: { targets: ['talos'] } },
  keys: { type: 'key-rotation', caRotation: undefined },
};
const CASES = [
  ...CA_STAGES.slice(1, -1).map((stage) => ({ name: 'cas', stage }) as const),
  ...KEY_STAGES.slice(1, -1).map((stage) => ({ name: 'keys', stage }) as const),
];
type Case = (typeof CASES)[number];

async function installCrds({ client }: ManagementCluster, root: string): Promise<void> {
  const type = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    plural: 'customresourcedefinitions',
  };
  for (const { plural } of DEFINITIONS) {
    const { spec } = parse(await readFile(join(root, 'charts/ichor/crds', `${plural}.yaml`), 'utf8'));
    await objectsOf(client, type).patch(`${plural}.ichor.maesh.dev`, { spec });
  }
}

/** Runs the released controller until the operation enters the stage, and kills it. */
async function runUntil(
  server: ManagementCluster,
  program: string,
  lab: ManagedLab,
  { name, stage }: Case,
): Promise<void> {
  const { namespace } = lab.store;
  await using replica = await startReplica(server.kubeconfig, ['--settle', '1s', '-n', namespace], {}, program);
  const { resourceVersion } = (await lab.apply(name, SPECS[name])).metadata;
  const path = collectionPath(TALOS_OPERATION, namespace);
  let acknowledging: Promise<void> | undefined;
  const events = server.client.watch<OperationResource>({ path, resourceVersion, idleMs: 240_000, doing: 'watch' });
  for await (const { object } of events) {
    if (object.status?.stage === stage) break;
    if (object.status?.stage === 'AwaitingCredentials') acknowledging ??= lab.acknowledge(name);
  }
  replica.child.kill('SIGKILL');
  await acknowledging;
}

function keyIn(bundle: SecretsBundle, { name }: Case): string | undefined {
  return name === 'cas' ? bundle.talos.certificate.fingerprint : bundle.secretboxEncryptionSecret?.expose();
}

async function pendingKey({ store }: ManagedLab, { name }: Case): Promise<string | undefined> {
  const { bundle, record } = await store.readState();
  if (name === 'cas') return record?.targets.talos?.certificate.fingerprint;
  return (await readKeyRecord(store, bundle))?.keys['etcd-encryption']?.secret.expose();
}

describeReal('an upgrade of the controller', { tools: MANAGEMENT_TOOLS }, () => {
  it.each(['049db94', ...RELEASES.slice(-1)])(
    'finishes, with the same keys, rotations that release %s left unfinished in each stage',
    async (commit) => {
      await using release = await checkOutRelease(commit);
      await using server = await startManagementCluster();
      await using labs = new AsyncDisposableStack();
      await installCrds(server, release.path);
      const stopped = await Promise.all(
        CASES.map(async (each) => {
          const lab = labs.use(await startManagedLab(server, { controlPlanes: 1, workers: 0 }));
          await runUntil(server, join(release.path, 'dist/ichor.js'), lab, each);
          expect((await lab.store.readOperation(each.name))?.status.stage).toBe(each.stage);
          return { each, lab, key: await pendingKey(lab, each) };
        }),
      );

      await installCrds(server, process.cwd());
      await using replica = await startReplica(server.kubeconfig, ['--settle', '1s']);
      onTestFailed(() => console.log(replica.log()));
      await Promise.all(
        stopped.map(async ({ each, lab, key }) => {
          if (each.name === 'cas' && ['Accepting', 'AwaitingCredentials'].includes(each.stage))
            await lab.acknowledge('cas');
          await lab.until(each.name, { phase: 'Completed' });
          await lab.untilCondition('Ready', 'Healthy');
          await lab.untilCondition('BundleBackupStale', 'BundleChanged');
          const found = keyIn((await lab.store.readState()).bundle, each);
          expect(key !== undefined && found === key, `${each.name} from ${each.stage}`).toBe(true);
        }),
      );
    },
    1_200_000,
  );
});
