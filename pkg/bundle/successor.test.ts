import { Extension } from '@peculiar/x509';
import { describe, expect, it } from 'vitest';
import { aCa, anIntermediate, anOddCertificate, MADE_AT, oddKeys } from '../../test/builders/certificates.ts';
import { aNewBundle, anRsaRoot, bundleText, withIntermediates } from '../../test/builders/own-bundle.ts';
import { aTerraformState } from '../../test/builders/terraform.ts';
import { parseServiceAccountKey, Secret } from '../pki/index.ts';
import { differingTargets, extractBundle, secretsFingerprint, successorProblems } from './index.ts';

const [current, next, third] = await Promise.all([0, 1, 2].map(() => aNewBundle(MADE_AT)));
const RSA = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
const rsaKeys = await oddKeys({ ...RSA, modulusLength: 2_048, publicExponent: Uint8Array.of(1, 0, 1) });
const key = (bytes) => Secret.of('encryption-key', Buffer.alloc(bytes, 7).toString('base64'));

function problemsOf(change) {
  return successorProblems(current, { ...next, ...change }, MADE_AT).map(
    ({ field, problem }) => `${field}: ${problem}`,
  );
}

describe('a user-supplied bundle to rotate to', async () => {
  it('is accepted with nine new secrets, with an RSA CA, or with intermediate CAs', async () => {
    expect(differingTargets(current, next)).toHaveLength(9);
    expect(problemsOf({})).toEqual([]);
    expect(problemsOf({ talos: await anRsaRoot('talos', MADE_AT) })).toEqual([]);
    expect(problemsOf(await withIntermediates(next, MADE_AT))).toEqual([]);
  });

  it.each([
    [/^certs.os.crt: .*expired at/, { talos: await aCa('talos', { now: MADE_AT - 2e9, validityMs: 1e9 }) }],
    [/^certs.os.crt: .*must be valid for 7 more days/, { talos: await aCa('talos', { validityMs: 86_400_000 }) }],
    [/^certs.k8s.crt: .*is valid from/, { kubernetes: await aCa('kubernetes', { now: MADE_AT + 3_600_000 }) }],
    [/^certs.k8s.crt: has an Ed25519 key/, { kubernetes: await aCa('kubernetes', { algorithm: 'ed25519' }) }],
    [/^certs.k8s.crt: .*is the same as the etcd CA of the same bundle/, { kubernetes: next.etcd }],
    [/^certs.k8s.crt: .*is the same as the current etcd CA/, { kubernetes: current.etcd }],
    [/^certs.k8saggregator.crt: is an intermediate/, { aggregator: await anIntermediate('front proxy') }],
    [
      /^certs.etcd.crt: .*same key type/,
      { etcd: await anIntermediate('etcd', { signer: rsaKeys, signingAlgorithm: RSA }) },
    ],
    [
      /^certs.etcd.crt: has name constraints/,
      { etcd: await anOddCertificate({ extra: [new Extension('2.5.29.30', false, Uint8Array.of(0x30, 0))] }) },
    ],
    [
      /^certs.k8sserviceaccount.key: is also the key of a CA/,
      { serviceAccount: parseServiceAccountKey(next.etcd.key) },
    ],
    [/^secrets.secretboxencryptionsecret: is missing/, { secretboxEncryptionSecret: undefined }],
    [/^secrets.secretboxencryptionsecret: decodes to 16 bytes/, { secretboxEncryptionSecret: key(16) }],
    [/^secrets.aescbcencryptionsecret: /, { aescbcEncryptionSecret: key(32) }],
    [/^trustdinfo.token: must be/, { trustdToken: Secret.of('token', 'two words and more words') }],
    [
      /^secrets.bootstraptoken: keeps the token ID/,
      { bootstrapToken: Secret.of('token', `${current.bootstrapToken.expose().slice(0, 7)}0123456789abcdef`) },
    ],
    [
      /^secrets.bootstraptoken: is not a valid token/,
      { bootstrapToken: Secret.of('token', 'ABCDEF.0123456789abcdef') },
    ],
    [/^cluster.secret: decodes to 3 bytes; expected 32/, { clusterSecret: Secret.of('cluster-secret', 'AAAA') }],
    [/^cluster.secret: is not standard base64/, { clusterSecret: Secret.of('cluster-secret', `${'_'.repeat(43)}=`) }],
    [/^cluster.id: is unchanged/, { clusterId: current.clusterId }],
    [/^cluster.secret: is unchanged/, { clusterSecret: current.clusterSecret }],
  ])('is refused with %s', (expected, change) => {
    expect(problemsOf(change)[0]).toMatch(expected);
  });
});

describe('choosing the bundle to rotate to from a Terraform state', () => {
  const stateOf = (bundles) =>
    aTerraformState(Object.fromEntries(Object.entries(bundles).map(([name, bundle]) => [name, bundleText(bundle)])));
  const read = async (state, options = {}) => {
    const { document } = await extractBundle(Buffer.from(state), { path: 'state', successorOf: current, ...options });
    return secretsFingerprint(document.bundle);
  };

  it('picks whichever of two bundles the cluster does not use, regardless of their order in the state', async () => {
    expect(await read(stateOf({ current, next }))).toBe(secretsFingerprint(next));
    expect(await read(stateOf({ next, current }))).toBe(secretsFingerprint(next));
  });

  it('picks the bundle that the user names, or the bundle whose fingerprint was saved from a previous choice', async () => {
    const state = stateOf({ current, next, third });
    const resource = 'module.talos.talos_machine_secrets.this["third"]';

    expect(await read(state, { resource })).toBe(secretsFingerprint(third));
    expect(await read(state, { chosen: secretsFingerprint(next) })).toBe(secretsFingerprint(next));
    await expect(read(state, { resource: 'other' })).rejects.toThrow(`has no bundle named other; it holds module`);
  });

  it('asks for a name if the choice is ambiguous or the bundle may belong to another cluster', async () => {
    const state = JSON.parse(stateOf({ current, next }));
    const ca_certificate = Buffer.from(next.talos.certificate.pem).toString('base64');
    const instances = [{ attributes: { client_configuration: { ca_certificate } } }];
    state.resources.push({ mode: 'managed', type: 'talos_machine_bootstrap', name: 'staging', instances });

    for (const text of [JSON.stringify(state), stateOf({ next, third }), stateOf({ current, next, third })])
      await expect(read(text)).rejects.toThrow('Name the one to rotate to');
  });
});
