import { expect, it } from 'vitest';
import type { Session } from '../session.ts';
import { nodesWithoutPlugin } from './kms-socket.ts';

const TABLES: Record<string, string> = {
  listening: '0000000000000000: 00000002 00000000 00010000 0001 01  4711 @vault\n',
  connected: '0000000000000000: 00000003 00000000 00000000 0001 03  4712 @vault\n',
  other: '0000000000000000: 00000002 00000000 00010000 0001 01  4713 @vault2\n',
};
const nodes = [...Object.keys(TABLES), 'unreadable'].map((name) => ({ name, address: name }));
const session = {
  talos: async ({ name }: { name: string }) => TABLES[name] ?? Promise.reject(new Error('unreachable')),
} as unknown as Session;

it.each([
  ['unix:///@vault', ['connected', 'other']],
  ['unix:///var/run/vault.sock', []],
])('finds nodes with no KMS plugin listening, for abstract sockets only (%s: %j)', async (endpoint, expected) => {
  expect(await nodesWithoutPlugin(session, nodes, endpoint)).toEqual(expected);
});
