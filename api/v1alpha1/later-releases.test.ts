import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { API_VERSION, pendingStatus, unknownIn, whyNotUnderstood, withUnknownFields } from './index.ts';
import { operationFromResource } from './resources/index.ts';

const read = (spec: object, status: object) =>
  operationFromResource({
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: { name: 'a', uid: 'a', generation: 1, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: { type: 'ca-rotation', paused: false, restartWorkloads: 'Never', previousBundle: 'Archive', ...spec },
    status: { ...pendingStatus(), ...status },
  });

describe('a TalosOperation of a later release', () => {
  it.each([
    ['field at status.added', {}, { added: 1 }],
    ['value at status.reason', {}, { reason: 'Added' }],
    ['value at status.stage', {}, { phase: 'InProgress', stage: 'Added' }],
    ['field at spec.added', { added: true }, { phase: 'Completed' }],
    ['value at spec.drain', { drain: 'Added' }, { phase: 'InProgress' }],
  ])('is read whole with an unknown %s', (problem, spec, status) => {
    const operation = read(spec, status);

    expect(operation).toMatchObject({ spec, status });
    expect(whyNotUnderstood(operation)).toMatch(new RegExp(`unknown ${problem}\\. .*upgrade Ichor`));
  });

  it.each([
    ['a misspelt field in a spec that has not started', { pausd: true }, {}],
    ['an unknown phase', {}, { phase: 'Added' }],
    ['an unknown type', { type: 'Added' }, { phase: 'Completed' }],
    ['a value of the wrong type', {}, { added: 1, reason: 7 }],
    ['a missing field', {}, { added: 1, reason: undefined }],
  ])('is invalid with %s', (_, spec, status) => {
    expect(() => read(spec, status)).toThrow(z.ZodError);
  });

  it('is understood if it has nothing new', () => {
    expect(whyNotUnderstood(read({}, {}))).toBeUndefined();
  });
});

describe('rewriting a stored object', () => {
  const Item = z.object({ name: z.string().optional(), value: z.int(), inner: z.object({ a: z.int() }).optional() });
  const schema = z.object({ items: z.array(Item).default([]), note: z.string().optional() });

  it('keeps unknown fields at every depth, and no known field that was removed', () => {
    const stored = { added: 1, note: 'old', items: [{ name: 'a', value: 1, inner: { a: 1, added: 2 } }] };

    expect(withUnknownFields(schema, stored, { items: [{ name: 'a', value: 2, inner: { a: 3 } }] })).toEqual({
      added: 1,
      items: [{ name: 'a', value: 2, inner: { a: 3, added: 2 } }],
    });
    expect(unknownIn(schema, stored).map(({ path }) => path)).toEqual(['added', 'items.0.inner.added']);
  });

  it.each([{}, { name: 'same' }])("gives no list item another's fields, among items with %j", (id) => {
    const items = (...values: number[]) => values.map((value) => ({ ...id, value }));
    const stored = { items: items(1, 2).map((item) => ({ ...item, added: item.value })) };

    expect(withUnknownFields(schema, stored, { items: items(3, 2) })).toEqual({
      items: [...items(3), stored.items[1]],
    });
  });
});
