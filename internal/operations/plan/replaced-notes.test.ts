import { describe, expect, it } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { anIntermediate } from '../../../test/builders/certificates.ts';
import { replacedNotes } from './replaced-notes.ts';

const { bundle } = await aBundleDocument();

describe('the plan warnings about replaced secrets', () => {
  it('are empty for a generated bundle', () => {
    expect(replacedNotes(bundle, ['talos', 'kubernetes', 'service-account'])).toEqual([]);
  });

  it('mention the issuer of a replaced intermediate CA, unless the new CA has the same issuer', async () => {
    const own = { ...bundle, kubernetes: await anIntermediate('cluster') };

    expect(replacedNotes(own, ['kubernetes'])).toEqual([
      {
        rank: 'risk',
        text: expect.stringContaining(`of ${own.kubernetes.certificate.issuer}, and the new one is self-signed`),
        hint: expect.stringContaining('--to'),
      },
    ]);
    expect(replacedNotes(own, ['kubernetes'], bundle)).toHaveLength(1);
    expect(replacedNotes(own, ['kubernetes'], own)).toEqual([]);
    expect(replacedNotes(own, ['talos'])).toEqual([]);
  });

  it('say that the key of a rotated CA stays in use if a CA that is not rotated has the same key', () => {
    const shared = { ...bundle, etcd: bundle.kubernetes };

    expect(replacedNotes(shared, ['talos', 'kubernetes'])).toMatchObject([
      {
        text: expect.stringMatching(/of kubernetes stays in use.* of etcd/),
        hint: expect.stringContaining('--only etcd'),
      },
    ]);
    expect(replacedNotes(shared, ['kubernetes', 'etcd'])).toEqual([]);
  });
});
