import { request } from 'node:https';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CertificateAndKey, toPkcs8 } from '../../../pkg/pki/index.ts';
import { aKubeLab, type KubeLab } from '../../builders/kube-lab.ts';
import { describeReal } from '../../support/real.ts';
import { type ControlPlane, startControlPlane } from '../kube/control-plane.ts';

/** A request that is sent to both the lab and the real API server. */
interface Asked {
  readonly method: string;
  readonly path: string;
  readonly body?: object | undefined;
  readonly type?: string | undefined;
  readonly accept?: string | undefined;
  /** Extra request headers, such as those for impersonation. */
  readonly headers?: Readonly<Record<string, string | readonly string[]>>;
  /** Excludes the response's message from the comparison, for requests where the lab's is shorter than the real one. */
  readonly isTerse?: true;
}

interface Answered {
  readonly status: number;
  readonly body: unknown;
}

const MAPS = '/api/v1/namespaces/default/configmaps';
const MERGE = 'application/merge-patch+json';
const STRATEGIC = 'application/strategic-merge-patch+json';
const JSON_PATCH = 'application/json-patch+json';
const APPLY = 'application/apply-patch+yaml';
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io,application/json';
const METADATA = 'application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io,application/json';

const aMap = (name: string, data: object, metadata: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, ...metadata },
  data,
});

const WHO = {
  ...{ method: 'POST', path: '/apis/authentication.k8s.io/v1/selfsubjectreviews' },
  body: { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' },
} as const;

/** The requests run in this order, and each sees the objects that the earlier ones left. */
const REQUESTS: Readonly<Record<string, Asked>> = {
  'a GET of a missing ConfigMap': { method: 'GET', path: `${MAPS}/map` },
  'a dry-run create': { method: 'POST', path: `${MAPS}?dryRun=All`, body: aMap('map', { a: '1' }) },
  'a GET after a dry-run create': { method: 'GET', path: `${MAPS}/map` },
  'the creation of a ConfigMap': {
    method: 'POST',
    path: MAPS,
    body: aMap('map', { a: '1' }, { labels: { app: 'x' } }),
  },
  'the creation of a duplicate ConfigMap': { method: 'POST', path: MAPS, body: aMap('map', { a: '1' }) },
  'a GET of a ConfigMap': { method: 'GET', path: `${MAPS}/map` },
  'a GET of only the metadata': { method: 'GET', path: `${MAPS}/map`, accept: METADATA },
  'a GET of a ConfigMap as a table': { method: 'GET', path: `${MAPS}/map`, accept: TABLE },
  'a list by label': { method: 'GET', path: `${MAPS}?labelSelector=app%3Dx` },
  'a list by label that picks nothing': { method: 'GET', path: `${MAPS}?labelSelector=app+in+(y,z)` },
  'a list by name': { method: 'GET', path: `${MAPS}?fieldSelector=metadata.name%3Dmap` },
  'a ConfigMap without a name': {
    method: 'POST',
    path: MAPS,
    body: { apiVersion: 'v1', kind: 'ConfigMap', metadata: {} },
  },
  'a ConfigMap in a missing namespace': {
    method: 'POST',
    path: '/api/v1/namespaces/nowhere/configmaps',
    body: aMap('map', {}),
  },
  'a ConfigMap whose namespace differs from the path': {
    method: 'POST',
    path: MAPS,
    body: aMap('other', {}, { namespace: 'kube-system' }),
  },
  'an update under another name': { method: 'PUT', path: `${MAPS}/map`, body: aMap('other', {}) },
  'an update of an old version': {
    method: 'PUT',
    path: `${MAPS}/map`,
    body: aMap('map', {}, { resourceVersion: '1' }),
  },
  'an update': { method: 'PUT', path: `${MAPS}/map`, body: aMap('map', { a: '2', b: '3' }, { labels: { app: 'x' } }) },
  'a merge patch': { method: 'PATCH', path: `${MAPS}/map`, type: MERGE, body: { data: { a: null, c: '4' } } },
  'a merge patch of an old version': {
    ...{ method: 'PATCH', path: `${MAPS}/map`, type: MERGE },
    body: { metadata: { resourceVersion: '1' }, data: { z: '1' } },
  },
  'a merge patch of a missing object': { method: 'PATCH', path: `${MAPS}/none`, type: MERGE, body: { data: {} } },
  'a strategic patch': {
    ...{ method: 'PATCH', path: `${MAPS}/map`, type: STRATEGIC },
    body: { metadata: { annotations: { note: 'x' } }, data: { b: null } },
  },
  'a JSON patch': {
    method: 'PATCH',
    path: `${MAPS}/map`,
    type: JSON_PATCH,
    body: [{ op: 'add', path: '/data/d', value: '5' }],
  },
  'an unknown kind of patch': { method: 'PATCH', path: `${MAPS}/map`, type: 'application/x-patch', body: {} },
  'a server-side apply': {
    method: 'PATCH',
    path: `${MAPS}/applied?fieldManager=one`,
    type: APPLY,
    body: aMap('applied', { a: '1', b: '1' }),
  },
  'an apply in conflict': {
    method: 'PATCH',
    path: `${MAPS}/applied?fieldManager=two`,
    type: APPLY,
    body: aMap('applied', { a: '2' }),
  },
  'an apply by force': {
    method: 'PATCH',
    path: `${MAPS}/applied?fieldManager=two&force=true`,
    type: APPLY,
    body: aMap('applied', { a: '2' }),
  },
  'an apply that drops fields': {
    method: 'PATCH',
    path: `${MAPS}/applied?fieldManager=one`,
    type: APPLY,
    body: aMap('applied', { c: '1' }),
  },
  'a JSON patch whose test fails': {
    ...{ method: 'PATCH', path: `${MAPS}/map`, type: JSON_PATCH },
    body: [{ op: 'test', path: '/data/d', value: '6' }],
  },
  'a patch of the name': { method: 'PATCH', path: `${MAPS}/map`, type: MERGE, body: { metadata: { name: 'other' } } },
  'a patch of the UID': { method: 'PATCH', path: `${MAPS}/map`, type: MERGE, body: { metadata: { uid: 'another' } } },
  'an apply without a manager': { method: 'PATCH', path: `${MAPS}/map`, type: APPLY, body: aMap('map', {}) },
  'an invalid name': { isTerse: true, method: 'POST', path: MAPS, body: aMap('Not_A_Name', {}) },
  'a body that is no object': { isTerse: true, method: 'POST', path: MAPS, body: [] },
  'a GET of an unknown subresource': { method: 'GET', path: `${MAPS}/map/nothing` },
  'a verb that pods lack': { method: 'PUT', path: '/api/v1/namespaces/default/pods' },
  'an invalid label selector': { isTerse: true, method: 'GET', path: `${MAPS}?labelSelector=a+b+c` },
  'a deletion of another version': {
    ...{ method: 'DELETE', path: `${MAPS}/map` },
    body: { preconditions: { resourceVersion: '1' } },
  },
  'a dry run of a deletion': { method: 'DELETE', path: `${MAPS}/map?dryRun=All` },
  'a deletion of another UID': { method: 'DELETE', path: `${MAPS}/map`, body: { preconditions: { uid: 'another' } } },
  'a deletion': { method: 'DELETE', path: `${MAPS}/map` },
  'a second deletion': { method: 'DELETE', path: `${MAPS}/map` },
  'a Secret with stringData': {
    ...{ method: 'POST', path: '/api/v1/namespaces/default/secrets' },
    body: { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'secret' }, stringData: { key: 'value' } },
  },
  'the table of secrets': { method: 'GET', path: '/api/v1/namespaces/default/secrets', accept: TABLE },
  'a lease': {
    ...{ method: 'POST', path: '/apis/coordination.k8s.io/v1/namespaces/default/leases' },
    body: { metadata: { name: 'lease' }, spec: { holderIdentity: 'me', leaseDurationSeconds: 15 } },
  },
  'the table of leases': {
    method: 'GET',
    path: '/apis/coordination.k8s.io/v1/namespaces/default/leases',
    accept: TABLE,
  },
  'a namespace': { method: 'GET', path: '/api/v1/namespaces/default' },
  'a deletion of the default namespace': { method: 'DELETE', path: '/api/v1/namespaces/default' },
  'a resource that is not served': { method: 'GET', path: '/api/v1/nothings' },
  'a group that is not served': { method: 'GET', path: '/apis/nothing.example/v1/things' },
  'a path that is not served': { method: 'GET', path: '/nothing' },
  'a SelfSubjectReview': WHO,
  'a SelfSubjectReview as an impersonated user': { ...WHO, headers: { 'impersonate-user': 'bob' } },
  'a SelfSubjectReview as an impersonated user with groups': {
    ...WHO,
    headers: { 'impersonate-user': 'bob', 'impersonate-group': ['one', 'two'] },
  },
  'a SelfSubjectReview as an impersonated service account': {
    ...WHO,
    headers: { 'impersonate-user': 'system:serviceaccount:default:robot' },
  },
  'impersonation of a group without a user': {
    ...WHO,
    isTerse: true,
    headers: { 'impersonate-group': 'one' },
  },
  'a list as an impersonated user without rights': {
    ...{ method: 'GET', path: MAPS },
    headers: { 'impersonate-user': 'bob' },
  },
  'a label with an invalid key': {
    ...{ isTerse: true, method: 'POST', path: MAPS },
    body: aMap('labelled', {}, { labels: { 'bad key': '1' } }),
  },
  'a label with an invalid prefix': {
    ...{ isTerse: true, method: 'POST', path: MAPS },
    body: aMap('labelled', {}, { labels: { '/key': '1' } }),
  },
  'a label with an invalid value': {
    ...{ isTerse: true, method: 'POST', path: MAPS },
    body: aMap('labelled', {}, { labels: { key: 'bad value' } }),
  },
  'unusual but valid labels': {
    ...{ method: 'POST', path: MAPS },
    body: aMap('labelled', { a: '1' }, { labels: { 'example.com/a-key': '', b_1: 'x.y' } }),
  },
  'a patch that adds a label with an invalid key': {
    ...{ isTerse: true, method: 'PATCH', path: `${MAPS}/labelled`, type: MERGE },
    body: { metadata: { labels: { 'a/b/c': '1' } } },
  },
  'a pod that is not there': { method: 'GET', path: '/api/v1/namespaces/default/pods/none' },
  'an eviction of a missing pod': {
    ...{ method: 'POST', path: '/api/v1/namespaces/default/pods/none/eviction' },
    body: { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'none', namespace: 'default' } },
  },
  'a deployment that is not there': { method: 'GET', path: '/apis/apps/v1/namespaces/default/deployments/none' },
  'an unsupported field selector': { method: 'GET', path: '/api/v1/pods?fieldSelector=spec.other%3Dx' },
  'a GET of /readyz': { method: 'GET', path: '/readyz' },
};

describeReal(
  "the lab's Kubernetes API, compared with a real kube-apiserver",
  { tools: ['etcd', 'kube-apiserver', 'kube-controller-manager'], newestKubernetes: true },
  () => {
    let real: ControlPlane;
    let lab: KubeLab;

    beforeAll(async () => {
      [real, lab] = await Promise.all([startControlPlane(), aKubeLab({ block: 11, controlPlanes: 1, workers: 0 })]);
    });
    afterAll(async () => {
      await Promise.all([real?.[Symbol.asyncDispose](), lab?.[Symbol.asyncDispose]()]);
    });

    const both = (asked: Asked): Promise<[Answered, Answered]> =>
      Promise.all([
        ask(real.apiServers[0]?.url ?? '', real.admin, asked),
        ask(`https://${lab.machine('cp1').address}:6443`, lab.admin, asked),
      ]);

    it.each(Object.entries(REQUESTS))('gives the same response to %s', async (_name, asked) => {
      const [theirs, ours] = await both(asked);

      const compared = asked.isTerse === true ? withoutMessages : plain;
      expect(compared(ours)).toEqual(compared(theirs));
    });

    describe('API discovery', () => {
      const PATHS = ['/api/v1', '/apis/apps/v1', '/apis/policy/v1', '/apis/coordination.k8s.io/v1'];
      const more = ['/apis/certificates.k8s.io/v1', '/apis/events.k8s.io/v1', '/apis/apiregistration.k8s.io/v1'];

      it.each([...PATHS, ...more])('lists the same resources at %s, and no extra verb', async (path) => {
        const [theirs, ours] = await both({ method: 'GET', path });
        const known = new Map(resourcesOf(theirs).map((each) => [each.name, each]));

        for (const { verbs, shortNames = [], ...rest } of resourcesOf(ours)) {
          const {
            verbs: theirVerbs = [],
            shortNames: theirShort = [],
            storageVersionHash: _,
            ...theirRest
          } = known.get(rest.name) ?? {};
          expect({ ...rest, shortNames: [...shortNames] }).toEqual({ ...theirRest, shortNames: theirShort });
          expect(theirVerbs).toEqual(expect.arrayContaining([...verbs]));
        }
      });

      it.each([
        ...['/api/v1/nodes', '/api/v1/pods', '/api/v1/namespaces', '/api/v1/services', '/api/v1/events'],
        ...[
          '/api/v1/serviceaccounts',
          '/apis/apps/v1/deployments',
          '/apis/apps/v1/replicasets',
          '/apis/apps/v1/daemonsets',
        ],
        ...['/apis/policy/v1/poddisruptionbudgets', '/apis/certificates.k8s.io/v1/certificatesigningrequests'],
        '/apis/apiregistration.k8s.io/v1/apiservices',
      ])('returns the same table columns for %s', async (path) => {
        const [theirs, ours] = await both({ method: 'GET', path, accept: TABLE });

        // Columns that are always empty in a lab may be left out at the end.
        expect(columnsOf(theirs)).toEqual(expect.arrayContaining(columnsOf(ours)));
        expect(columnsOf(theirs).filter(isShown)).toEqual(columnsOf(ours).filter(isShown));
      });
    });
  },
);

interface Listed {
  readonly name: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly storageVersionHash?: string;
}

const resourcesOf = ({ body }: Answered): readonly Listed[] => (body as { resources: readonly Listed[] }).resources;

interface ColumnDefinition {
  readonly name: string;
  readonly priority: number;
}

const isShown = ({ priority }: ColumnDefinition): boolean => priority === 0;

interface Table {
  readonly columnDefinitions: readonly ColumnDefinition[];
  readonly rows: readonly { readonly cells: readonly unknown[] }[];
}

function columnsOf({ body }: Answered): ColumnDefinition[] {
  const { columnDefinitions } = body as Table;
  return columnDefinitions.map(({ name, priority }) => ({ name, priority }));
}

/** Strips a response of the fields that vary between runs, and of those that only a full Kubernetes adds. */
function plain({ status, body }: Answered): unknown {
  return { status, body: typeof body === 'string' ? body : withoutAges(JSON.parse(JSON.stringify(body), drop)) };
}

/** Masks the ages in a table, because the two servers created their objects and answered at different times. */
function withoutAges(body: Partial<Table>): unknown {
  const { columnDefinitions, rows } = body;
  if (columnDefinitions === undefined || rows === undefined) return body;
  const age = columnDefinitions.findIndex(({ name }) => name === 'Age');
  const shown = (cell: unknown, index: number): unknown =>
    index === age && /^\d+(s|m|m\d+s)$/.test(String(cell)) ? 'an age' : cell;
  return { ...body, rows: rows.map((row) => ({ ...row, cells: row.cells.map(shown) })) };
}

const withoutMessages = (answered: Answered): unknown =>
  JSON.parse(JSON.stringify(plain(answered), (key, value) => (key === 'message' ? undefined : value)));

const VOLATILE = [
  'uid',
  'resourceVersion',
  'creationTimestamp',
  'time',
  'description',
  'managedFields',
  'user.extra',
  'extra',
];

function drop(key: string, value: unknown): unknown {
  if (VOLATILE.includes(key)) return undefined;
  // Leave kube-root-ca.crt out of lists, because it exists only where kube-controller-manager runs.
  if (key === 'items' && Array.isArray(value)) return value.filter((item) => item.metadata.name !== 'kube-root-ca.crt');
  if (key === 'message' && typeof value === 'string') return value.replace(/(in record) \([-\w]+\)/g, '$1 (…)');
  return value;
}

function ask(server: string, { certificate, key }: CertificateAndKey, asked: Asked): Promise<Answered> {
  const { method, path, body, headers = {}, accept = 'application/json', type = 'application/json' } = asked;
  const text = body === undefined ? undefined : JSON.stringify(body);
  return new Promise((resolve, reject) => {
    const sent = request(
      new URL(path, server),
      {
        method,
        headers: {
          ...headers,
          accept,
          ...(text === undefined ? {} : { 'content-type': type, 'content-length': Buffer.byteLength(text) }),
        },
        cert: certificate.pem,
        key: toPkcs8(key).expose(),
        rejectUnauthorized: false,
        agent: false,
      },
      async (reply) => {
        const answer = Buffer.concat(await reply.toArray()).toString();
        resolve({ status: reply.statusCode ?? 0, body: answer.startsWith('{') ? JSON.parse(answer) : answer });
      },
    );
    sent.on('error', reject);
    sent.end(text);
  });
}
