import { expect, it } from 'vitest';
import {
  caSetFingerprint,
  ETCD_CERTIFICATES,
  ETCD_ROOT,
  ETCD_SERVICE_SPEC,
  PKI_STATUS,
  SECRET_STATUS,
} from '../../../pkg/talos/index.ts';
import { readEtcdRestart } from './etcd-restart.ts';

const CAS = ['a'.repeat(64), 'b'.repeat(64)];
const CURRENT = caSetFingerprint(CAS);
const EARLIER = caSetFingerprint(CAS.slice(0, 1));

it.each([
  ['both fingerprints are current', CURRENT, CURRENT, '2', 0, false],
  ['etcd has the earlier CAs', CURRENT, EARLIER, '2', 600, true],
  ['the files are not written', EARLIER, EARLIER, '1', 600, true],
  ['this release has no fingerprints', undefined, undefined, '2', 0, false],
  ["the service's field has just been found absent", CURRENT, undefined, '2', 59, true],
  ["the service's field stays absent", CURRENT, undefined, '2', 60, false],
  ["the service's field holds something else", CURRENT, 'registry.k8s.io/etcd', '2', 60, false],
  ["the files' field has just been found absent", undefined, EARLIER, '2', 1, true],
  ["the files' field holds something else", 'other', CURRENT, '2', 60, false],
])(
  'decides whether Talos has yet to restart etcd for the configured CAs (%s)',
  async (name, written, started, version, ageSeconds, isDue) => {
    const resources = new Map([
      [PKI_STATUS, { metadata: { updated: 0 }, spec: { etcdCas: written, version } }],
      [ETCD_SERVICE_SPEC, { spec: { etcdCas: started } }],
      [SECRET_STATUS, { spec: { etcdCas: CURRENT } }],
      [ETCD_ROOT, { spec: { accepted: CAS.map((fingerprint) => ({ fingerprint })) } }],
      [ETCD_CERTIFICATES, { metadata: { version: 2n } }],
    ]);
    const client = { get: async (kind) => resources.get(kind), time: async () => ({ remote: ageSeconds * 1_000 }) };

    const { isConfirmed = false, ...reading } = await readEtcdRestart(client, CAS);

    expect(reading).toMatchObject({ isDue });
    expect(isConfirmed).toBe(name === 'both fingerprints are current');
  },
);
