import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ETCD_RESTART } from './talos-etcd-restart.ts';
import { type Edit, replaceWithCopy, type TalosVariant } from './talos-source.ts';

const FILES = join(import.meta.dirname, 'talos-ml-dsa');

const EDITS: readonly Edit[] = [
  {
    file: 'crypto/x509/keypair.go',
    old: 'case x509.PureEd25519:',
    new: `case x509.MLDSA44, x509.MLDSA65, x509.MLDSA87:
if csr, identity, err = newMLDSAIdentity(ca.Crt.PublicKey, setters); err != nil { return nil, err }
case x509.PureEd25519:`,
    why: "A control plane's own certificates get the CA's parameter set.",
  },
  {
    file: 'crypto/x509/csr.go',
    old: 'switch caCrt.PublicKey.(type) {',
    new: `if caCrt.PublicKeyAlgorithm == x509.MLDSA { return newMLDSAIdentity(caCrt.PublicKey, setters) }
switch caCrt.PublicKey.(type) {`,
    why: "So does a worker's request to trustd.",
  },
];

/**
 * The variant that restarts etcd, made able to issue certificates from such a Talos CA.
 * It reads the CA's key under the label `PRIVATE KEY` only. The released 1.15 may differ.
 */
export const ML_DSA: TalosVariant = {
  name: 'ml-dsa',
  folders: [...ETCD_RESTART.folders, FILES],
  edits: [...ETCD_RESTART.edits, ...EDITS],
  async change(source) {
    await ETCD_RESTART.change(source);
    await replaceWithCopy(source, 'github.com/siderolabs/crypto', 'crypto');
    await copyFile(join(FILES, 'mldsa.go'), join(source, 'crypto/x509/mldsa.go'));
  },
};
