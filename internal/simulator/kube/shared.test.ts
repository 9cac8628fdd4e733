import { describe, expect, it } from 'vitest';
import { once, shared, sharedByAll } from './shared.ts';

describe('an object memoized for each owner by shared()', () => {
  const build = () => {
    let made = 0;
    const of = shared(({ name, labels }: { name: string; labels: readonly string[] }) => {
      made += 1;
      return { metadata: { name, labels: [...labels] } };
    });
    return { of, made: () => made };
  };

  it('is reused while its inputs are unchanged', () => {
    const { of, made } = build();
    const owner = {};
    const labels = ['a'];

    const first = of(owner, { name: 'x', labels });
    const again = of(owner, { name: 'x', labels });

    expect(again).toBe(first);
    expect(made()).toBe(1);
  });

  it('is rebuilt when an input changes, and for a different owner', () => {
    const { of } = build();
    const owner = {};
    const labels = ['a'];
    const first = of(owner, { name: 'x', labels });

    expect(of(owner, { name: 'y', labels }).metadata.name).toBe('y');
    expect(of(owner, { name: 'y', labels: ['b'] }).metadata.labels).toEqual(['b']);
    expect(of({}, { name: 'x', labels })).not.toBe(first);
  });

  it('is deeply frozen', () => {
    const { of } = build();
    const made = of({}, { name: 'x', labels: ['a'] });

    expect(() => made.metadata.labels.push('b')).toThrow(TypeError);
  });
});

describe('an object memoized across owners by sharedByAll()', () => {
  const build = () =>
    sharedByAll(({ name, labels }: { name: string; labels?: object | undefined }) => ({ name, labels }));

  it('is frozen, and reused for every owner with equal inputs', () => {
    const of = build();
    const first = of({}, { name: 'x', labels: { a: '1' } });

    expect(of({}, { name: 'x', labels: { a: '1' } })).toBe(first);
    expect(() => Object.assign(first, { name: 'y' })).toThrow(TypeError);
  });

  it('is built separately for different inputs', () => {
    const of = build();
    const first = of({}, { name: 'x', labels: { a: '1' } });

    expect(of({}, { name: 'x', labels: { a: '2' } })).toEqual({ name: 'x', labels: { a: '2' } });
    expect(of({}, { name: 'x', labels: undefined })).toEqual({ name: 'x', labels: undefined });
    expect(of({}, { name: 'x', labels: { a: '1' } })).toBe(first);
  });
});

describe('a value memoized by once()', () => {
  it('is built once for each string, and is frozen', () => {
    let made = 0;
    const of = once((name) => {
      made += 1;
      return { labels: [name] };
    });

    expect(of('x')).toBe(of('x'));
    expect(of('y')).toEqual({ labels: ['y'] });
    expect(made).toBe(2);
    expect(() => of('x').labels.push('z')).toThrow(TypeError);
  });
});
