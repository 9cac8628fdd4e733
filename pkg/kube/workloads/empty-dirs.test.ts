import { expect, it } from 'vitest';
import { hasDatabaseInEmptyDir } from './empty-dirs.ts';

const CLAIM = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };

function aPod(volumes, mounted = volumes) {
  const volumeMounts = mounted.map(({ name }) => ({ name, mountPath: `/${name}` }));
  return { metadata: { name: 'a', uid: 'a' }, spec: { volumes, containers: [{ volumeMounts }] } };
}

it.each([
  ['prometheus-main-db', true],
  ['storage', true],
  ['storage-volume', true],
  ['database', true],
  ['dbus', false],
  ['sandbox', false],
  ['data', false],
])('takes an emptyDir named %s for a database: %s', (name, expected) => {
  expect(hasDatabaseInEmptyDir(aPod([{ name, emptyDir: {} }]))).toBe(expected);
});

it('finds no database in memory, or beside a claim that is mounted', () => {
  const db = { name: 'db', emptyDir: {} };
  const pods = [aPod([{ name: 'db', emptyDir: { medium: 'Memory' } }]), aPod([db, CLAIM]), aPod([db, CLAIM], [db])];

  expect(pods.map(hasDatabaseInEmptyDir)).toEqual([false, false, true]);
});
