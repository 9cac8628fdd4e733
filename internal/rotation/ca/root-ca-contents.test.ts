import { expect, it } from 'vitest';
import { anIntermediate, anOddCertificate } from '../../../test/builders/certificates.ts';
import { rootCaContents } from './root-ca-contents.ts';

const cas = {
  root: (await anOddCertificate({ subject: 'O=Example, CN=Root' })).certificate,
  old: (await anIntermediate('Old')).certificate,
  new: (await anOddCertificate({ subject: 'O=kubernetes' })).certificate,
  third: (await anOddCertificate({ subject: 'O=Third' })).certificate,
  unaccepted: (await anOddCertificate({ subject: 'O=Unaccepted' })).certificate,
};
const nameOf = (certificate) => Object.keys(cas).find((name) => cas[name] === certificate);

it.each([
  ['a planned rotation', false, ['new', 'old'], ['new', 'old', 'root', 'third']],
  ['the end of a planned rotation', false, ['new'], ['new', 'root', 'third']],
  ['a leak response before the withdrawal', true, ['old', 'new'], ['old', 'new', 'root', 'third']],
  ['a withdrawal, in which the root of the leaked CA goes too', true, ['new'], ['new', 'third']],
])("keeps the owner's accepted CAs after the rotation's own in %s", (_, compromised, own, expected) => {
  const kubernetesAccepted = [cas.root, cas.old, cas.new, cas.third].map(({ fingerprint }) => fingerprint);
  const observation = {
    operation: { spec: { rotation: { compromised } } },
    machines: [{ talos: { known: true, value: { pki: { kubernetesAccepted } } } }],
    store: { material: { kubernetes: { old: cas.old, new: cas.new } } },
  };

  const contents = rootCaContents(
    observation,
    own.map((name) => cas[name]),
    Object.values(cas),
  );

  expect(contents.map(nameOf)).toEqual(expected);
});
