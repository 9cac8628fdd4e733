import { expect, it } from 'vitest';
import { aCa, aLeaf } from '../../../test/builders/certificates.ts';
import { issuedCertificates } from './kubernetes.ts';

it('the list of who has cluster access includes a kubelet client certificate unless the node it names requested or uses it', async () => {
  const [ca, retired] = [await aCa('kubernetes'), await aCa('kubernetes')];
  const request = async (name, username, issuer = ca) => {
    const { certificate } = await aLeaf(issuer, { subject: { o: ['system:nodes'], cn: 'system:node:w1' } });
    const spec = { signerName: 'kubernetes.io/kube-apiserver-client-kubelet', username };
    return { metadata: { name }, spec, status: { certificate: btoa(certificate.pem) }, certificate };
  };
  const items = [
    await request('in-use', 'system:bootstrap:abcdef'),
    await request('renewed', 'system:node:w1'),
    await request('no-longer-trusted', 'system:bootstrap:abcdef', retired),
    await request('by-token', 'system:bootstrap:abcdef'),
    await request('by-another-node', 'system:node:w2'),
  ];
  const client = { request: async () => ({ metadata: {}, items }) };
  const holds = async (node, fingerprint) => node === 'w1' && fingerprint === items[0].certificate.fingerprint;

  const listed = await issuedCertificates(client, ['w1', 'w2'], { holds, authorities: [ca.certificate] });

  expect(listed.map(({ name }) => name)).toEqual(['by-token', 'by-another-node']);
  expect(listed[0].detail).toContain('requested by system:bootstrap:abcdef and not known to be on w1');
});
