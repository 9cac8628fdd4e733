import { describe, expect, it } from 'vitest';
import { issueLeaf } from '../../../pkg/pki/index.ts';
import { aCa, MADE_AT } from '../../../test/builders/certificates.ts';
import type { Connections } from '../ports.ts';
import { kubeletsSignedBy } from './kubelet-serving.ts';

describe('the search for kubelets whose serving certificate the Kubernetes CA signed', () => {
  it('leaves out kubelets that have a different issuer or are unreachable', async () => {
    const [ca, other] = [await aCa('kubernetes'), await aCa('kubernetes')];
    const leafBy = async (issuer: typeof ca) =>
      (await issueLeaf(issuer, { subject: { cn: 'system:node:w' }, usages: ['server'], now: MADE_AT })).certificate;
    const serves = { '10.0.0.1': [await leafBy(ca)], '10.0.0.2': [await leafBy(other)], '10.0.0.3': [] };
    const asked: unknown[] = [];
    const probeTls = (async ({ host, port, credentials, trust }) => {
      asked.push([port, credentials, trust]);
      return { verdict: 'untrusted-server', detail: '', chain: serves[host as keyof typeof serves], tookMs: 1 };
    }) as Connections['probeTls'];
    const machines = Object.keys(serves).map((address) => ({ name: `w${address.at(-1)}`, address }));

    expect(await kubeletsSignedBy(ca.certificate, { connections: { probeTls }, machines })).toEqual(['w1']);
    expect(asked).toEqual([
      [10_250, undefined, []],
      [10_250, undefined, []],
      [10_250, undefined, []],
    ]);
  });
});
