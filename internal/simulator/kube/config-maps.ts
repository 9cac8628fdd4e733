import { type ConfigMapObject, type KubeObject, ROOT_CA_BUNDLE_ANNOTATION, toTime } from '../../../pkg/kube/index.ts';
import { scanCertificates, writeCertificates } from '../../../pkg/pki/index.ts';
import type { AuthenticationMap } from '../kubernetes.ts';
import { storeRootCa } from '../root-ca.ts';
import type { World } from '../world.ts';
import { whyRootCaIsDenied } from './admission.ts';
import { AGE_COLUMN, column, NAME_COLUMN } from './columns.ts';
import { fieldOf, isFields } from './fields.ts';
import { namespaceOf } from './namespaces.ts';
import { failure } from './request.ts';
import { type Admitted, invalid } from './resource.ts';
import { once, shared } from './shared.ts';
import { stored } from './stored.ts';

const AUTHENTICATION = 'extension-apiserver-authentication';

/** The ConfigMaps that the cluster manages: each namespace's root CAs, and the CAs that extension API servers trust. */
function own(world: World): ConfigMapObject[] {
  const roots = [...world.kubernetes.rootCas].map(([namespace, pem]) => rootCaObject(world, namespace, pem));
  const map = authenticationObject(world);
  return map === undefined ? roots : [...roots, map];
}

function rootCaObject(world: World, namespace: string, pem: string): ConfigMapObject {
  const state = namespaceOf(world, namespace);
  return rootCaOf(state, {
    namespace,
    pem,
    createdAt: state.createdAt,
    bundledAt: world.kubernetes.bundledAt.get(namespace),
    updates: world.kubernetes.rootCaUpdates.get(namespace) ?? 0,
  });
}

interface RootCaFacts {
  readonly namespace: string;
  readonly pem: string;
  readonly bundledAt: string | undefined;
  readonly createdAt: number;
  readonly updates: number;
}

const rootCaOf = shared(
  ({ namespace, pem, createdAt, bundledAt, updates }: RootCaFacts): ConfigMapObject => ({
    metadata: {
      name: 'kube-root-ca.crt',
      namespace,
      uid: `root-${namespace}`,
      ...(bundledAt !== undefined && { annotations: { [ROOT_CA_BUNDLE_ANNOTATION]: bundledAt } }),
      resourceVersion: String(1 + updates),
      creationTimestamp: toTime(createdAt),
    },
    data: { 'ca.crt': pem },
  }),
);

function authenticationObject(world: World): ConfigMapObject | undefined {
  const map = world.kubernetes.authentication;
  return map === undefined ? undefined : authenticationOf(map, { ...map });
}

const authenticationOf = shared(
  ({ uid, createdAt, requestheader, client }: AuthenticationMap): ConfigMapObject => ({
    metadata: {
      name: AUTHENTICATION,
      namespace: 'kube-system',
      uid,
      resourceVersion: '1',
      creationTimestamp: toTime(createdAt),
    },
    data: {
      'requestheader-client-ca-file': writeCertificates(requestheader),
      'client-ca-file': writeCertificates(client),
      'requestheader-allowed-names': '["front-proxy-client"]',
      'requestheader-extra-headers-prefix': '["X-Remote-Extra-"]',
      'requestheader-group-headers': '["X-Remote-Group"]',
      'requestheader-username-headers': '["X-Remote-User"]',
    },
  }),
);

const sizeOf = (object: KubeObject): number =>
  ['data', 'binaryData'].flatMap((field) => Object.keys((fieldOf(object, field) ?? {}) as object)).length;

/** The ConfigMap resource of the simulated API. */
export const CONFIG_MAPS = stored({
  group: '',
  version: 'v1',
  plural: 'configmaps',
  singular: 'configmap',
  kind: 'ConfigMap',
  namespaced: true,
  shortNames: ['cm'],
  columns: [NAME_COLUMN, column('Data', sizeOf), AGE_COLUMN],
  own,
  updateOwn(world, { metadata: { name, namespace = '', annotations }, data }: ConfigMapObject) {
    const { kubernetes } = world;
    if (name === AUTHENTICATION && kubernetes.authentication !== undefined) {
      const certificatesIn = (key: string) => scanCertificates(data?.[key] ?? '').certificates;
      kubernetes.authentication.client = certificatesIn('client-ca-file');
      kubernetes.authentication.requestheader = certificatesIn('requestheader-client-ca-file');
    }
    if (name !== 'kube-root-ca.crt') return undefined;
    const file = { pem: data?.['ca.crt'] ?? '', bundledAt: annotations?.[ROOT_CA_BUNDLE_ANNOTATION] };
    const denial = whyRootCaIsDenied(world, namespace, file);
    if (denial !== undefined) return failure(422, 'Invalid', `configmaps "${name}" is forbidden: ${denial}`);
    storeRootCa(kubernetes, namespace, file);
    return undefined;
  },
  removeOwn(world, { object }) {
    if (object.metadata.name === AUTHENTICATION) world.kubernetes.deleteAuthentication(world);
    return undefined;
  },
  admit(object) {
    const { data = {} } = object as ConfigMapObject;
    const isText = isFields(data) && Object.values(data).every((value) => typeof value === 'string');
    return isText
      ? { object }
      : { refusal: invalid(CONFIG_MAPS, object.metadata.name, 'data', 'Invalid value: every value must be text') };
  },
});

const ownSecret = once((name) => ({
  metadata: {
    name,
    namespace: 'kube-system',
    uid: `secret-${name}`,
    resourceVersion: '1',
    creationTimestamp: '2026-01-01T00:00:00Z',
  },
  type: 'Opaque',
  data: {},
}));

/** The Secret resource of the simulated API. `at-rest.ts` tracks which key encrypts each Secret. */
export const SECRETS = stored({
  group: '',
  version: 'v1',
  plural: 'secrets',
  singular: 'secret',
  kind: 'Secret',
  namespaced: true,
  shortNames: [],
  fields: ['type'],
  own: (world) => [...world.kubernetes.secrets.keys()].map(ownSecret),
  columns: [
    NAME_COLUMN,
    column('Type', (object) => String(fieldOf(object, 'type'))),
    column('Data', sizeOf),
    AGE_COLUMN,
  ],
  admit: admitSecret,
});

/** Moves a Secret's `stringData` into `data`, and defaults its type. */
export function admitSecret(object: KubeObject): Admitted {
  const { stringData = {}, data = {}, type = 'Opaque', ...rest } = object as KubeObject & SecretFields;
  const written = Object.entries(stringData).map(([key, text]) => [key, Buffer.from(text).toString('base64')]);
  return { object: { ...rest, data: { ...data, ...Object.fromEntries(written) }, type } as KubeObject };
}

interface SecretFields {
  readonly data?: Readonly<Record<string, string>>;
  readonly stringData?: Readonly<Record<string, string>>;
  readonly type?: string;
}
