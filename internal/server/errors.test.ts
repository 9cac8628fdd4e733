import { randomBytes } from 'node:crypto';
import { Code } from '@connectrpc/connect';
import { expect, it, vi } from 'vitest';
import { OperationError } from '../operations/error.ts';
import { connectErrorOf } from './errors.ts';

it.each([
  ['ERR_STREAM_DESTROYED', Code.Canceled, 0],
  ['EIO', Code.Internal, 1],
])('logs an unexpected error unless the caller has left (%s)', (code, expected, warnings) => {
  const warn = vi.fn();

  expect(connectErrorOf(Object.assign(new Error('cannot write'), { code }), { warn }, { kind: 'directory' }).code).toBe(
    expected,
  );
  expect(warn).toHaveBeenCalledTimes(warnings);
});

const directory = '/home/Alice/tmp-VSR2bk/0123456789abcdef0123456789abcdef01/prod';
const shown = (error: Error) => connectErrorOf(error, {}, { kind: 'directory', directory }).rawMessage;

it.each([
  `delete ${directory}/documents/leaked-secrets.yaml and the ConfigMap kube-system/ichor-leaked-secrets.`,
  'operation production-europe-rotate-ca-20261105-120000 is refused',
  'cannot run /Users/Bob/src/infrastructure/hooks/evacuate-storage',
])('keeps the paths and names in %j', (message) => {
  expect(shown(new OperationError('refused', 'refused', message))).toBe(`refused\n${message}`);
});

it.each(['base64', 'base64url', 'hex'] as const)('redacts a key in %s wherever it stands', (encoding) => {
  const bytes = [...Array.from({ length: 200 }, () => randomBytes(32)), Buffer.alloc(32), Buffer.alloc(32, 0xff)];
  for (const key of bytes.map((each) => each.toString(encoding)))
    for (const message of [key, `${directory}/${key}.yaml`, `${key}${directory}`, `/${key}/secrets.yaml`])
      expect(shown(new OperationError('refused', message))).not.toContain(key.slice(4, 36));
});

it('redacts a PEM block that names the directory', () => {
  expect(shown(new OperationError('refused', `-----BEGIN KEY-----\n${directory}\nabc`))).toBe('[redacted]');
});

it('adds the advice for a node that does not answer', () => {
  const error = Object.assign(new Error('no route'), { name: 'TalosError', kind: 'unreachable' });

  expect(shown(error)).toMatch(/^no route\nCheck .* TCP port 50000/);
});
