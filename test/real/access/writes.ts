import {
  ROTATION_POLICY,
  TALOS_CLUSTER,
  TALOS_MACHINE,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { anOperation } from '../../builders/rotation.ts';
import { createCluster, createMachine, createWithStatus, inDays } from '../ui/kubernetes.ts';

const clusterRef = { name: 'prod' };
const clusters = { names: ['prod'] };
const deterministic = { rootSecretRef: { name: 'root' }, replicationGroupID: 'group' };
const kms = { name: 'vault', endpoint: 'unix:///kms.sock' };
const keyFrom = { document: 'key.yaml' };

export function annotated(annotations: Record<string, string | null>, spec?: object) {
  const entries = Object.entries(annotations).map(([name, value]) => [`ichor.maesh.dev/${name}`, value]);
  return { metadata: { annotations: Object.fromEntries(entries) }, spec };
}

/** The objects that `WRITES` refer to. */
export async function createObjects(client: KubeClient, namespace: string): Promise<void> {
  await createCluster(client, { namespace, name: 'prod' });
  await createMachine(client, { namespace, name: 'prod' }, 'cp1');
  const operations = objectsOf<never>(client, TALOS_OPERATION, namespace);
  const waiting = { type: 'key-rotation', keyRotation: { awaitApproval: true } };
  for (const [name, stage, annotations, spec] of [
    ['handoff', 'AwaitingCredentials', {}, { type: 'ca-rotation' }],
    ['issuing', 'Issuing', { 'credentials-handoff': 'a', 'acknowledged-by': 'ada' }, { type: 'ca-rotation' }],
    ['waiting', 'Accepting', {}, waiting],
    ['rewriting', 'Rewriting', {}, { type: 'key-rotation' }],
    ['revision', 'Accepting', { policy: 'pair', run: '1', 'key-check-value': 'abc' }, waiting],
  ] as const) {
    const created = await operations.create(name, annotated(annotations, { clusterRef, ...spec }));
    await operations.replaceStatus(created, { ...anOperation({ stage }).status, phase: 'InProgress' });
  }
  const current = { kind: 'etcdEncryption', operation: 'rewriting', startedAt: inDays(0), state: 'Committed' };
  const entry = { name: 'prod', state: 'Rotating', reason: 'Rotating', message: '', revision: 0, runs: 1 };
  for (const [name, spec, status] of [
    ['plain', { etcdEncryption: {} }, [{ ...entry, adoptedAt: inDays(-1), lastRuns: [], current }]],
    ['exporting', { etcdEncryption: {}, export: { recipients: ['age1ours'] } }, []],
    ['pair', { etcdEncryption: { deterministic } }, []],
    ['timed', { etcdEncryption: { deterministic: { ...deterministic, activationPolicy: 'timed-approval' } } }, []],
  ] as const) {
    const fields = { spec: { clusters, ...spec }, status: { clusters: status } };
    await createWithStatus(client, ROTATION_POLICY, { namespace, name }, fields);
  }
}

/**
 * The users whose permissions are tested. Three of them have roles that are not from the chart:
 * - `editor` has every ordinary verb on every resource, and nothing else.
 * - `keyholder` is an editor who can read Secrets.
 * - `admin` is a cluster administrator.
 */
export const ROLES = ['viewer', 'operator', 'editor', 'keyholder', 'controller', 'admin'] as const;
export type Role = (typeof ROLES)[number];

const EDITORS = 'editor keyholder controller admin';
const OPERATORS = `operator ${EDITORS}`;
const KEYHOLDERS = 'keyholder controller admin';
const APPROVERS = 'operator controller admin';
const CONTROLLERS = 'controller admin';
const without = (roles: string) => roles.replace(' controller', '');

const encryption = (etcdEncryption: object) => ({ spec: { etcdEncryption } });
const pair = (fields: object) => encryption({ deterministic: fields });
const keys = (keyRotation: object) => ({ spec: { keyRotation } });
const newKeys = (keyRotation: object) => ({ spec: { clusterRef, type: 'key-rotation', keyRotation } });
const newPolicy = (spec: object) => ({ spec: { clusters, etcdEncryption: {}, ...spec } });
const backupKey = { secretRef: { name: 'old' }, provider: 'aescbc', name: 'key1' };

/** For each resource: a request, its body, and exactly the roles that may make it. */
export const WRITES = new Map<typeof TALOS_CLUSTER, [request: string, body: object | undefined, allowed: string][]>([
  [
    TALOS_CLUSTER,
    [
      ['POST', { spec: { endpoints: ['127.0.0.1'], bundleSecretRef: { name: 'other' } } }, without(KEYHOLDERS)],
      ['PATCH prod', { spec: { endpoints: ['127.0.0.2'] } }, EDITORS],
      ['PATCH prod', { metadata: { labels: { tier: 'test' } } }, KEYHOLDERS],
      ['PATCH prod', annotated({ 'bundle-exported': 'abc' }), KEYHOLDERS],
      ['PATCH prod', annotated({ 'export-receipts': 'abc' }), KEYHOLDERS],
      ['PATCH prod', { spec: { initialBundleSecretRef: { name: 'mine' } } }, KEYHOLDERS],
      ['PUT prod', {}, without(EDITORS)],
      ['PUT prod/status', {}, CONTROLLERS],
      ['DELETE prod', undefined, without(EDITORS)],
    ],
  ],
  [
    TALOS_MACHINE,
    [
      ['POST', { spec: { clusterRef, hostname: 'w1' } }, EDITORS],
      ['PATCH prod-cp1', { spec: { address: '127.0.0.2' } }, EDITORS],
      ['PUT prod-cp1', {}, without(EDITORS)],
      ['PUT prod-cp1/status', {}, CONTROLLERS],
      ['DELETE prod-cp1', undefined, EDITORS],
    ],
  ],
  [
    TALOS_OPERATION,
    [
      ['POST', { spec: { clusterRef, type: 'ca-rotation' } }, OPERATORS],
      ['POST', newKeys({ provider: 'aesgcm', awaitApproval: true }), OPERATORS],
      ['POST', newKeys({ keyFrom }), KEYHOLDERS],
      ['POST', { spec: { clusterRef, type: 'rotation', rotation: { compromised: true } } }, OPERATORS],
      ['POST', { spec: { clusterRef, type: 'rotation', keyRotation: { keyFrom } } }, KEYHOLDERS],
      [
        'POST',
        { spec: { clusterRef, type: 'rotation', rotation: { to: { secretRef: { name: 'next' } } } } },
        KEYHOLDERS,
      ],
      ['POST', newKeys({ provider: 'kms', kms }), KEYHOLDERS],
      ['POST', annotated({ policy: 'pair', run: '9' }, newKeys({}).spec), CONTROLLERS],
      ['PATCH waiting', keys({ keyFrom }), KEYHOLDERS],
      ['PATCH waiting', keys({ kms }), KEYHOLDERS],
      ['PATCH waiting', keys({ awaitApproval: false }), APPROVERS],
      ['PATCH waiting', keys({ awaitApproval: null }), APPROVERS],
      ['PATCH waiting', { spec: { keyRotation: null } }, APPROVERS],
      ['PATCH waiting', annotated({ approval: 'The timer approved it.' }), CONTROLLERS],
      ['PATCH handoff', { spec: { paused: true } }, OPERATORS],
      ['PATCH handoff', annotated({ 'credentials-handoff': 'a' }), APPROVERS],
      ['PATCH handoff', annotated({ 'credentials-handoff': 'a', 'acknowledged-by': 'ada' }), CONTROLLERS],
      ['PATCH handoff', annotated({ 'acknowledged-by': 'ada' }), CONTROLLERS],
      ['PATCH issuing', annotated({ 'acknowledged-by': null }), CONTROLLERS],
      ['PATCH issuing', annotated({ 'credentials-handoff': 'b', 'acknowledged-by': null }), 'controller'],
      ['PATCH revision', { spec: { paused: true, keyRotation: { rewrite: { perSecond: 5 } } } }, OPERATORS],
      ['PATCH revision', keys({ awaitApproval: false }), 'controller'],
      ['PATCH revision', { spec: { keyRotation: null } }, 'controller'],
      ['PATCH revision', keys({ provider: 'aesgcm' }), 'controller'],
      ['PATCH revision', annotated({ 'key-check-value': null }), CONTROLLERS],
      ['PATCH revision', annotated({ approval: 'Yes.' }, keys({ awaitApproval: false }).spec), CONTROLLERS],
      ['PUT waiting', {}, without(EDITORS)],
      ['PUT waiting', newKeys({ awaitApproval: true, keyFrom }), without(KEYHOLDERS)],
      ['PUT waiting/status', {}, CONTROLLERS],
      ['DELETE waiting', undefined, OPERATORS],
    ],
  ],
  [
    ROTATION_POLICY,
    [
      ['POST', newPolicy({}), without(EDITORS)],
      ['POST', newPolicy({ export: { recipients: ['age1mine'] } }), without(KEYHOLDERS)],
      ['POST', newPolicy({ etcdEncryption: { deterministic } }), without(KEYHOLDERS)],
      ['PATCH plain', { spec: { clusters: { selector: {} }, serviceAccount: {} } }, OPERATORS],
      ['PATCH plain', { spec: { export: { recipients: ['age1mine'] } } }, KEYHOLDERS],
      ['PATCH plain', encryption({ keySecretRef: { name: 'public' } }), KEYHOLDERS],
      ['PATCH plain', encryption({ backupKey }), KEYHOLDERS],
      ['PATCH plain', encryption({ provider: 'kms', kms }), KEYHOLDERS],
      ['PATCH plain', pair(deterministic), CONTROLLERS],
      ['PATCH exporting', { spec: { suspend: true, etcdEncryption: { interval: '1d' } } }, OPERATORS],
      ['PATCH exporting', { spec: { export: { recipients: ['age1ours', 'age1mine'] } } }, KEYHOLDERS],
      ['PATCH exporting', { spec: { export: null } }, KEYHOLDERS],
      ['PATCH exporting', { spec: { clusters: { selector: {} } } }, KEYHOLDERS],
      ['PATCH pair', pair({ rootSecretRef: { name: 'ichor-ui', key: 'tls.crt' } }), KEYHOLDERS],
      ['PATCH pair', pair({ replicationGroupID: 'other' }), KEYHOLDERS],
      ['PATCH pair', pair({ dimension: 'other' }), KEYHOLDERS],
      ['PATCH pair', encryption({ deterministic: null }), CONTROLLERS],
      ['PATCH pair', annotated({ approve: 'abc' }), APPROVERS],
      ['PATCH pair', annotated({ approve: 'abc', 'approved-by': 'ada' }), CONTROLLERS],
      ['PATCH pair', pair({ activationPolicy: 'timed-approval' }), APPROVERS],
      ['PATCH pair', pair({ standbyMarker: { kind: 'ConfigMap', namespace: 'a', name: 'b' } }), APPROVERS],
      ['PATCH timed', pair({ approvalDelay: '1s' }), APPROVERS],
      ['PATCH timed', pair({ activationPolicy: 'manual' }), OPERATORS],
      ['PUT exporting', {}, without(EDITORS)],
      ['PUT exporting/status', {}, CONTROLLERS],
      ['DELETE exporting', undefined, without(EDITORS)],
    ],
  ],
]);
