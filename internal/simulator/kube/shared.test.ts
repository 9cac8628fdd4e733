import { describe, expect, it } from 'vitest';
import { once, shared, sharedByAll } from './shared.ts';

describe('a simulated Kubernetes object that shared() caches under a key', () => {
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

  it('is rebuilt when an input changes, and is not reused under a different cache key', () => {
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

describe('a simulated Kubernetes object that sharedByAll() caches by its inputs', () => {
  const build = () =>
    sharedByAll(({ name, labels }: { name: string; labels?: object | undefined }) => ({ name, labels }));

  it('is frozen, and is reused by every caller that passes equal inputs', () => {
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
  it('is built once for each distinct string argument, and is frozen', () => {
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
