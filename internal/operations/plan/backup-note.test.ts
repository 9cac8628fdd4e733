import { expect, it } from 'vitest';
import { backupNote } from './backup-note.ts';

const NOW = Date.parse('2027-01-09T12:00:00Z');

function noteFor(roles: readonly string[], lastBackupAt: string | null): string[] {
  const nodes = roles.map((role, index) => ({ name: `n${index}`, role, address: '' }));
  return backupNote({ nodes }, lastBackupAt, NOW).map(({ text }) => text);
}

it('a rotation plan asks for an etcd backup if there is one control plane and no recent backup', () => {
  const asked = [expect.stringMatching(/^Back up etcd first. n0 is the only control plane/)];

  expect(noteFor(['controlplane', 'worker'], null)).toEqual(asked);
  expect(noteFor(['controlplane'], '2027-01-08T12:00:00Z')).toEqual(asked);
  expect(noteFor(['controlplane'], '2027-01-09T11:30:00Z')).toEqual([]);
  expect(noteFor(['controlplane', 'controlplane', 'controlplane'], null)).toEqual([]);
});
