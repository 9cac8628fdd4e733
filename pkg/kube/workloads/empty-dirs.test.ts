import { expect, it } from 'vitest';
import { emptyDirsOf } from './empty-dirs.ts';

const CLAIM = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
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
  ['beside a writable claim', aPod([DB, CLAIM]), false],
  ['beside a claim that is not mounted', aPod([DB, CLAIM], [{ name: 'db' }]), true],
  ['beside a read-only mount', aPod([DB, CLAIM], [{ name: 'db' }, { name: 'data', readOnly: true }]), true],
  ['beside a read-only claim', aPod([DB, { name: 'data', persistentVolumeClaim: { readOnly: true } }]), true],
  ['of a Job', aPod([DB], undefined, { restartPolicy: 'Never' }), false],
  ['of a pod that has not started', aPod([DB], undefined, {}, { phase: 'Pending' }), false],
])('a database %s counts: %s', (_what, pod, counts) => {
  expect(emptyDirsOf(pod) !== undefined).toBe(counts);
});

it('dates the files of a new pod by its init containers, and not by a sidecar that has exited', () => {
  const ended = (name, finishedAt) => ({ name, state: { terminated: { finishedAt } } });
  const initContainers = [{ name: 'first' }, { name: 'second' }, { name: 'proxy', restartPolicy: 'Always' }];
  const initContainerStatuses = [
    ended('first', '2027-01-01T09:00:00Z'),
    ended('second', '2027-01-01T09:00:05Z'),
    ended('proxy', '2027-01-02T00:00:00Z'),
  ];

  const { filledAt } = emptyDirsOf(aPod([DB], undefined, { initContainers }, { initContainerStatuses }));

  expect(filledAt).toBe(Date.parse('2027-01-01T09:00:05Z'));
});
