import { expect, it } from 'vitest';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { aBundleDocument, aNewCa } from '../../../test/builders/bundle.ts';
import { bundleDigest } from './clusters.ts';
import { compareCopies, REPLACED_ANNOTATION } from './key-copies.ts';
import { holdFor, receiptsOf } from './key-hold.ts';

const first = await aBundleDocument();
const encoded = async (document: BundleDocument, suffix = '') =>
  Buffer.concat([await document.write(), Buffer.from(suffix)]).toString('base64');
const second = first.replace({ etcd: await aNewCa('etcd') });
const [old, current, commented] = [await encoded(first), await encoded(second), await encoded(second, '# prod\n')];
const unknown = await encoded(first.replace({ etcd: await aNewCa('etcd') }));

const aSecret = (data: Record<string, string>, annotations = {}) => ({
  metadata: { name: 'a', uid: 'u', resourceVersion: '1', creationTimestamp: '', annotations },
  data,
});

it.each([
  ['the same bundle', current, {}, 'current', current],
  ['the same keys in other text', commented, {}, 'current', current],
  ['a replaced bundle', old, { isExported: true }, 'reverted', current],
  ['no valid bundle', btoa('cluster: {}'), { isExported: true }, 'unusable', current],
  ['an unknown bundle before an export', unknown, {}, 'reverted', current],
  [
    'an unknown bundle during a rotation',
    unknown,
    { isExported: true, record: 'joinrotation.yaml' },
    'reverted',
    current,
  ],
  ['an unknown bundle after an export', unknown, { isExported: true }, 'newer', unknown],
])(
  "uses the recovery Secret's copy of the keys unless the bundle Secret is newer (the bundle Secret holds %s)",
  async (_, own, state: { isExported?: boolean; record?: string }, standing, chosen) => {
    const kept = { 'secrets.yaml': current, ...(state.record && { [state.record]: btoa('new keys') }) };
    const { annotations } = holdFor(undefined, kept, state.isExported ? receiptsOf(kept) : []);
    const recovery = aSecret(kept, { ...annotations, [REPLACED_ANNOTATION]: bundleDigest(first.bundle) });
    const copies = await compareCopies(aSecret({ 'secrets.yaml': own }), recovery);
    expect([copies.standing, copies.keys['secrets.yaml'] === chosen]).toEqual([standing, true]);
  },
);
