import type { Fingerprint } from '../../../../pkg/pki/index.ts';
import { notes } from '../../notes.ts';
import { type ProofInput, proveIssuing, short, type TargetDescriptor } from './descriptor.ts';

/**
 * The etcd CA. Its one field holds both certificates, the signing one first. etcd and kube-apiserver read it only at
 * start, so they restart in two stages (docs/adr/0001-two-rolls-for-the-etcd-ca.md).
 */
export const etcd: TargetDescriptor = {
  name: 'etcd',
  title: 'etcd CA',
  fields: 'cluster.etcd.ca (or EtcdCAConfig)',
  concerns: 'controlplane',
  handOff: false,
  restartsApiServer: false,
  restartsKubelet: false,
  readAtStart: true,
  workersDropFirst: false,
  prove: (input) => proveTrustFile(input) ?? proveIssuing("etcd's certificate", input.pki.etcdLeafIssuer, input),
  accepted: (pki) => pki.etcdTrusted,
  shown: (pki) => [pki.etcdLeafIssuer],
  issuing: (pki) => pki.etcdLeafIssuer,
  notes: notes('background', 'Take a snapshot of etcd before you start.'),
  needs: { Issuing: ['etcdServed'] },
  settle: {},
};

function proveTrustFile({ pki, stage, material }: ProofInput): string | undefined {
  const expected = trustFile(stage, material.old.fingerprint, material.new.fingerprint);
  // The accepted list of EtcdCAConfig may hold other CAs, which are the user's.
  const others = pki.etcdListed?.filter(
    (each) => each !== material.old.fingerprint && each !== material.new.fingerprint,
  );
  const ours = pki.etcdTrusted.filter((each) => !others?.includes(each));
  if (ours.join() === expected.join()) return undefined;
  const found = pki.etcdTrusted.map(short).join(', ') || 'nothing';
  return `etcd's trust file holds ${found}; expected ${expected.map(short).join(', ')} in this order`;
}

function trustFile(stage: ProofInput['stage'], older: Fingerprint, newer: Fingerprint): Fingerprint[] {
  if (stage === 'Accepting') return [older, newer];
  return stage === 'Issuing' ? [newer, older] : [newer];
}
