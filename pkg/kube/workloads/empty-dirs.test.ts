import { expect, it } from 'vitest';
import { productTraits } from '../products/table.ts';
import { emptyDirsOf, isOwnFile } from './empty-dirs.ts';

const CLAIM = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
const STATE = { name: 'state', emptyDir: {} };
const DB = { name: 'db', emptyDir: {} };

function aPod(
  volumes,
  volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
  spec = {},
  status = {},
) {
  return { metadata: { name: 'a', uid: 'a' }, spec: { volumes, containers: [{ volumeMounts }], ...spec }, status };
}

function kindOf(name: string, ...paths: string[]): string {
  const found = emptyDirsOf(
    aPod(
      [{ name, emptyDir: {} }],
      paths.map((mountPath) => ({ name, mountPath })),
    ),
  );
  return found === undefined ? 'scratch' : found.named.length > 0 ? 'by name' : 'by files';
}

it.each([
  ['prometheus-main-db', ['/prometheus'], 'by name'],
  ['storage', ['/var/lib/grafana'], 'by name'],
  ['db0', ['/var/run/db'], 'by name'],
  ['log-storage', ['/logs'], 'by name'],
  ['tmp-storage', ['/tmp'], 'scratch'],
  ['db-cache', ['/db'], 'scratch'],
  ['dbus', ['/dbus'], 'by files'],
  ['data', ['/data'], 'by files'],
  ['ruler-data', ['/tmp/ruler'], 'by files'],
  ['catalog', ['/catalog'], 'by files'],
  ['templates', ['/runtime'], 'by files'],
  ['plugins', ['/opt/app'], 'scratch'],
  ['work', ['/var/log/app'], 'scratch'],
  ['work', ['/app/buildCache'], 'scratch'],
  ['work', ['/home/app/.cache'], 'scratch'],
  ['shared', ['/tmp', '/var/lib/app'], 'by files'],
])('judges an emptyDir named %s at %s as %s', (name, paths, kind) => {
  expect(kindOf(name, ...paths)).toBe(kind);
});

it.each([
  ['in memory', aPod([{ name: 'db', emptyDir: { medium: 'Memory' } }]), false],
  ['beside a writable claim', aPod([DB, CLAIM]), true],
  ['that no container mounts', aPod([DB], []), false],
  [
    'that only a sidecar mounts',
    aPod([DB], [], { initContainers: [{ restartPolicy: 'Always', volumeMounts: [DB] }] }),
    true,
  ],
  ['that only an init container mounts', aPod([DB], [], { initContainers: [{ volumeMounts: [DB] }] }), false],
  [
    'of a pod that is initialised again',
    aPod([DB], undefined, {}, { phase: 'Pending', containerStatuses: [{ lastState: { terminated: {} } }] }),
    true,
  ],
  ['of a Job', aPod([DB], undefined, { restartPolicy: 'Never' }), false],
  ['of a pod that has not started', aPod([DB], undefined, {}, { phase: 'Pending' }), false],
])('a database %s counts: %s', (_what, pod, counts) => {
  expect(emptyDirsOf(pod) !== undefined).toBe(counts);
});

it.each([
  ['a writable claim', aPod([STATE, CLAIM]), false],
  ['a claim that is not mounted', aPod([STATE, CLAIM], [STATE]), true],
  ['a read-only mount', aPod([STATE, CLAIM], [STATE, { name: 'data', readOnly: true }]), true],
  ['a read-only claim', aPod([STATE, { name: 'data', persistentVolumeClaim: { readOnly: true } }]), true],
])('judges the files of another volume beside %s', (_what, pod, counts) => {
  expect(emptyDirsOf(pod) !== undefined).toBe(counts);
});

const FIRST = '2027-01-01T09:00:05Z';
const LATER = '2027-01-02T00:00:00Z';
const ended = (finishedAt, exitCode = 0) => ({ terminated: { finishedAt, exitCode } });
const AGAIN = { restartCount: 1, state: ended(LATER), lastState: ended(FIRST) };
const RETRIED = { restartCount: 2, lastState: ended('2027-01-01T09:00:00Z', 1) };

/** Whether a file from the first run of the init container counts, and whether one from a second later does. */
it.each([
  ['has run once', {}, [false, true]],
  ['succeeded at its third try', { init: RETRIED }, [false, true]],
  ['does not mount the volume', { mounts: [] }, [true, true]],
  ['cannot write to the volume', { mounts: [{ name: 'state', readOnly: true }] }, [true, true]],
  ['has run again', { init: AGAIN }, [true, true]],
  ['has run again, and the condition has moved', { init: AGAIN, initialised: LATER }, [true, true]],
  [
    'has run again, at its second try',
    { init: { ...RETRIED, state: ended(LATER) }, restartCount: 1, initialised: LATER },
    [true, true],
  ],
  ['is running again', { init: { state: { running: { startedAt: LATER } } } }, [true, true]],
  ['has run again, and lost its count', { init: { state: ended(LATER) } }, [false, true]],
  ['has run once, beside a container that crashed', { restartCount: 3 }, [false, true]],
])('dates files by an init container that %s', (_what, story, counts) => {
  const { mounts = [STATE], init, restartCount = 0, initialised = FIRST } = story;
  const sidecar = { name: 'proxy', restartPolicy: 'Always', volumeMounts: [STATE] };
  const pod = aPod(
    [STATE],
    undefined,
    { initContainers: [{ name: 'init', volumeMounts: mounts }, sidecar] },
    {
      conditions: [{ type: 'Initialized', status: 'True', lastTransitionTime: initialised }],
      initContainerStatuses: [
        { name: 'init', state: ended(FIRST), ...init },
        { name: 'proxy', ...AGAIN },
      ],
      containerStatuses: [{ restartCount }],
    },
  );
  const files = [0, 1_000].map((ms) => ({ path: 'file', size: 1, modifiedAt: Date.parse(FIRST) + ms }));

  expect(files.map((file) => isOwnFile(emptyDirsOf(pod), 'state', file))).toEqual(counts);
});

it.each([
  ['cache/discovery/groups.json', false],
  ['home/.cache/pip/file', false],
  ['nginx/client_body_temp/1', false],
  ['cache.db', true],
  ['templates/page', true],
  ['log/00001.wal', true],
])('judges the file %s as data: %s', (path, counts) => {
  expect(isOwnFile(emptyDirsOf(aPod([STATE])), 'state', { path, size: 1, modifiedAt: 0 })).toBe(counts);
});

it.each([
  [{ app: 'rook-ceph-mgr' }, true],
  [{ app: 'rook-ceph-osd' }, true],
  [{ app: 'source-watcher' }, true],
  [{ 'app.kubernetes.io/name': 'kong' }, true],
  [{ app: 'rookery' }, undefined],
])('knows whether the product with the labels %o has only scratch volumes', (labels, isScratch) => {
  expect(productTraits({ labels }).hasOnlyScratch).toBe(isScratch);
});

it.each([
  [{ 'app.kubernetes.io/name': 'gateway' }, 'kong:3.9', true],
  [{ 'app.kubernetes.io/name': 'gateway' }, 'mirror.example.com/kong/kong-gateway@sha256:01', true],
  [{ 'app.kubernetes.io/name': 'edge', 'app.kubernetes.io/component': 'app' }, 'docker.io/library/kong:3.9', true],
  [{ 'app.kubernetes.io/name': 'gateway' }, 'traefik:3.5', undefined],
  [{ 'app.kubernetes.io/name': 'gateway' }, 'example.com/hongkong:1', undefined],
  [{ 'app.kubernetes.io/name': 'shop' }, 'kong:3.9', undefined],
])("knows Kong's proxy under another name, with the labels %o and the image %s", (labels, image, isScratch) => {
  expect(productTraits({ labels, programs: ['proxy', image] }).hasOnlyScratch).toBe(isScratch);
});
