import { generateHybridIdentity, generateIdentity, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { aNewCa, bundleFixture } from '../../test/builders/bundle.ts';
import { Secret } from '../pki/index.ts';
import { ageLabelOf, readAgeHeader } from './age-file.ts';
import { openBundle } from './document.ts';
import { createEnvelope, isAgeEncrypted, openEnvelope } from './envelope.ts';

const path = 'secrets.yaml';
const identity = Secret.of('age-identity', bundleFixture('identity.txt').toString());
const passphrase = Secret.of('passphrase', 'correct horse battery staple');
const bytes = (text: string) => new TextEncoder().encode(text);

describe('a bundle encrypted with the age CLI', () => {
  it.each(['secrets-identity.age', 'secrets-identity-armored.age'])('opens with its identity (%s)', async (name) => {
    const document = await openBundle(bundleFixture(name), { path, identity });

    expect(document.encrypted).toBe(true);
    expect(document.bundle.clusterId).toBe('LVGlRsRUiRECiGjRn8MxaunnBWjMMyGyug/+nuKd+Tw=');
    expect(Buffer.from(await document.write()).equals(bundleFixture(name))).toBe(true);
  });

  it('opens with a post-quantum hybrid identity, which also opens what Ichor encrypts for it', async () => {
    const hybrid = Secret.of('age-identity', bundleFixture('identity-hybrid.txt').toString());
    const document = await openBundle(bundleFixture('secrets-hybrid.age'), { path, identity: hybrid });
    const { envelope } = await openEnvelope(bundleFixture('secrets-hybrid.age'), { identity: hybrid }, path);
    const again = await openEnvelope(await envelope.seal(bytes('new'), path), { identity: hybrid }, path);

    expect(document.bundle.clusterId).toBe('LVGlRsRUiRECiGjRn8MxaunnBWjMMyGyug/+nuKd+Tw=');
    expect(again.plain).toEqual(bytes('new'));
  });

  it('opens with the passphrase', async () => {
    const document = await openBundle(bundleFixture('secrets-passphrase.age'), { path, passphrase });

    expect(document.bundle.clusterId).toBe('LVGlRsRUiRECiGjRn8MxaunnBWjMMyGyug/+nuKd+Tw=');
  });

  it.each([
    ['secrets-identity.age', {}, 'identity', 'secrets.yaml: is encrypted for an age identity, but none was provided'],
    [
      'secrets-passphrase.age',
      {},
      'passphrase',
      'secrets.yaml: is encrypted with a passphrase (age), but none was provided',
    ],
    [
      'secrets-identity.age',
      { passphrase },
      'identity',
      'secrets.yaml: is encrypted for an age identity, but none was provided',
    ],
    [
      'secrets-passphrase.age',
      { identity },
      'passphrase',
      'secrets.yaml: is encrypted with a passphrase (age), but none was provided',
    ],
    [
      'secrets-identity.age',
      { identity: Secret.of('age-identity', 'AGE-SECRET-KEY-1NONSENSE') },
      'unsupported',
      'secrets.yaml: the age identity is not valid; expected lines AGE-SECRET-KEY-…',
    ],
  ])('cannot be opened without the right credential (%s, given %o)', async (name, credentials, kind, message) => {
    await expect(openBundle(bundleFixture(name), { path, ...credentials })).rejects.toMatchObject({ kind, message });
  });

  it('is refused with the wrong identity, or when a byte is corrupted', async () => {
    const other = Secret.of('age-identity', await generateIdentity());
    const damaged = Buffer.from(bundleFixture('secrets-identity.age'));
    damaged[damaged.length - 1] = (damaged.at(-1) ?? 0) ^ 1;

    await expect(openBundle(bundleFixture('secrets-identity.age'), { path, identity: other })).rejects.toMatchObject({
      kind: 'wrong-key',
    });
    await expect(openBundle(damaged, { path, identity })).rejects.toMatchObject({ kind: 'wrong-key' });
  });

  it('is refused when it is truncated', async () => {
    const armored = bundleFixture('secrets-identity-armored.age');

    await expect(openBundle(armored.subarray(0, 5000), { path, identity })).rejects.toThrow(
      'secrets.yaml: is an armored age file that is truncated or damaged',
    );
    await expect(openBundle(bundleFixture('secrets-identity.age').subarray(0, 60), { path, identity })).rejects.toThrow(
      'secrets.yaml: is encrypted with age, but its header is truncated',
    );
  });
});

describe('writing an age-encrypted bundle after replacing a secret', () => {
  it.each([
    ['secrets-identity.age', 'age-encryption.org/v1\n'],
    ['secrets-identity-armored.age', '-----BEGIN AGE ENCRYPTED FILE-----\n'],
  ])('keeps %s in its original age format, binary or armored', async (name, start) => {
    const etcd = await aNewCa('etcd');
    const document = await openBundle(bundleFixture(name), { path, identity });

    const written = await document.replace({ etcd }).write();

    expect(Buffer.from(written).toString('latin1').startsWith(start)).toBe(true);
    const again = await openBundle(written, { path, identity });
    expect(again.bundle.etcd.certificate.fingerprint).toBe(etcd.certificate.fingerprint);
  });

  it('encrypts a passphrase-protected bundle with the same passphrase, even if an age identity is also given', async () => {
    const envelope = createEnvelope({ passphrase, scryptWorkFactor: 8 }, { armored: true });
    const sealed = await envelope.seal(bundleFixture('secrets-v1.14.txt'), path);
    const document = await openBundle(sealed, { path, passphrase, identity, scryptWorkFactor: 8 });

    const written = await document.replace({ etcd: await aNewCa('etcd') }).write();

    expect((await openBundle(written, { path, passphrase })).encrypted).toBe(true);
  });

  it('is refused until all recipients are listed, so that none loses access', async () => {
    const document = await openBundle(bundleFixture('secrets-two-recipients.age'), { path, identity });
    const other = await generateIdentity();
    const recipients = await Promise.all(
      [
        identity
          .expose()
          .split('\n')
          .find((line) => line.startsWith('AGE')) ?? '',
        other,
      ].map(identityToRecipient),
    );
    const complete = await openBundle(bundleFixture('secrets-two-recipients.age'), { path, identity, recipients });
    const etcd = await aNewCa('etcd');

    await expect(document.replace({ etcd }).write()).rejects.toThrow(
      'secrets.yaml: is encrypted for 2 recipients and only 1 are known here; list every recipient, or the others would lose access',
    );
    const written = await complete.replace({ etcd }).write();
    expect((await openBundle(written, { path, identity: Secret.of('age-identity', other) })).encrypted).toBe(true);
  });

  it('encrypts only for the identities in the identity file that could open the original', async () => {
    const [mine, foreign, colleague] = [await generateIdentity(), await generateIdentity(), await generateIdentity()];
    const both = Secret.of('age-identity', `# mine\n${mine}\n# of another project\n${foreign}\n`);
    const sealedFor = async (...people: string[]) => {
      const recipients = await Promise.all(people.map((each) => identityToRecipient(each)));
      return createEnvelope({ recipients }, { armored: false }).seal(bytes('old keys'), path);
    };
    const opens = async (sealed: Uint8Array, each: string) =>
      openEnvelope(sealed, { identity: Secret.of('age-identity', each) }, path).then(
        () => true,
        () => false,
      );

    const { envelope } = await openEnvelope(await sealedFor(mine), { identity: both }, path);
    const closed = await envelope.seal(bytes('new keys'), path);
    const shared = await openEnvelope(await sealedFor(mine, colleague), { identity: both }, path);

    expect([await opens(closed, mine), await opens(closed, foreign)]).toEqual([true, false]);
    await expect(shared.envelope.seal(bytes('new keys'), path)).rejects.toThrow(
      'is encrypted for 2 recipients and only 1 are known here',
    );
  });

  it('is refused if the recipient list omits an original recipient or adds a new one', async () => {
    const [mine, second, stranger] = [await generateIdentity(), await generateIdentity(), await generateIdentity()];
    const [me, too, other] = await Promise.all([mine, second, stranger].map((each) => identityToRecipient(each)));
    const people = [me ?? '', too ?? ''];
    const sealed = await createEnvelope({ recipients: people }, { armored: false }).seal(bytes('old keys'), path);
    const closing = async (recipients: readonly string[]) => {
      const both = Secret.of('age-identity', `${mine}\n${second}`);
      const { envelope } = await openEnvelope(sealed, { identity: both, recipients }, path);
      return envelope.seal(bytes('new keys'), path);
    };

    await expect(closing([me ?? '', me ?? ''])).rejects.toThrow(`is encrypted for ${too}, which is missing`);
    await expect(closing([me ?? '', other ?? ''])).rejects.toThrow(`is encrypted for ${too}, which is missing`);
    await expect(closing([...people, other ?? ''])).rejects.toThrow('for 2 recipients and 3 are known here');
    expect(isAgeEncrypted(await closing(people.toReversed()), path)).toBe(true);
  });

  it('encrypts for all original recipients when one identity file has all their identities', async () => {
    const people = [await generateIdentity(), await generateIdentity()];
    const recipients = await Promise.all(people.map((each) => identityToRecipient(each)));
    const sealed = await createEnvelope({ recipients }, { armored: false }).seal(bytes('old keys'), path);
    const { envelope } = await openEnvelope(sealed, { identity: Secret.of('age-identity', people.join('\n')) }, path);

    const closed = await envelope.seal(bytes('new keys'), path);

    for (const each of people) {
      const opened = await openEnvelope(closed, { identity: Secret.of('age-identity', each) }, path);
      expect(Buffer.from(opened.plain).toString()).toBe('new keys');
    }
  });

  it('is refused if the listed recipients would lock out the user who writes it', async () => {
    const recipients = [await identityToRecipient(await generateIdentity())];
    const document = await openBundle(bundleFixture('secrets-identity.age'), { path, identity, recipients });

    await expect(document.replace({ etcd: await aNewCa('etcd') }).write()).rejects.toMatchObject({
      kind: 'unsupported',
    });
  });
});

describe('a file stored next to a bundle', () => {
  it('is encrypted with age if and only if the bundle is encrypted', async () => {
    const sealed = await openBundle(bundleFixture('secrets-identity.age'), { path, identity });
    const plain = await openBundle(bundleFixture('secrets-v1.14.txt'), { path });

    const record = await sealed.seal(bytes('version: 1\n'), 'rotation.yaml');

    expect(isAgeEncrypted(record, 'rotation.yaml')).toBe(true);
    expect(Buffer.from(await sealed.unseal(record, 'rotation.yaml')).toString()).toBe('version: 1\n');
    expect(Buffer.from(await plain.seal(bytes('version: 1\n'), 'rotation.yaml')).toString()).toBe('version: 1\n');
    await expect(sealed.unseal(bytes('version: 1\n'), 'rotation.yaml')).rejects.toThrow(
      'rotation.yaml: is not encrypted, but secrets.yaml is encrypted with age',
    );
    await expect(plain.unseal(record, 'rotation.yaml')).rejects.toThrow(
      'rotation.yaml: is encrypted with age, but secrets.yaml is not',
    );
  });
});

describe('an age envelope', () => {
  it('refuses to encrypt without a passphrase, an identity or a valid recipient', async () => {
    await expect(createEnvelope({}, { armored: false }).seal(bytes('x'), 'old.age')).rejects.toThrow(
      'old.age: cannot be encrypted with age without a passphrase, identity or recipient',
    );
    await expect(
      createEnvelope({ recipients: ['age1nonsense'] }, { armored: false }).seal(bytes('x'), 'old.age'),
    ).rejects.toThrow('old.age: the age recipient age1nonsense is not valid; expected age1…');
  });

  it('encrypts for a recipient without needing the identity of that recipient', async () => {
    const other = await generateIdentity();
    const envelope = createEnvelope({ recipients: [await identityToRecipient(other)] }, { armored: true });

    const sealed = await envelope.seal(bytes('old bundle'), 'old.age');

    const opened = await openEnvelope(sealed, { identity: Secret.of('age-identity', other) }, 'old.age');
    expect(Buffer.from(opened.plain).toString()).toBe('old bundle');
  });

  describe.each([undefined, 'a label'])('with the label %s', (label) => {
    it.each([
      ['an X25519 key', [generateX25519Identity]],
      ['a hybrid key', [generateHybridIdentity]],
      ['keys of both kinds', [generateX25519Identity, generateHybridIdentity, generateX25519Identity]],
    ])('encrypts for %s, and again after opening', async (_name, kinds) => {
      const keys = await Promise.all(kinds.map((generate) => generate()));
      const recipients = await Promise.all(keys.map((key) => identityToRecipient(key)));

      const sealed = await createEnvelope({ recipients }, { armored: true, label }).seal(bytes('old keys'), path);

      expect(ageLabelOf(sealed, path)).toBe(label);
      for (const key of keys) {
        const opened = await openEnvelope(sealed, { identity: Secret.of('age-identity', key), recipients }, path);
        expect(opened.plain).toEqual(bytes('old keys'));
        const again = await opened.envelope.seal(bytes('new keys'), path);
        expect(await opened.envelope.open(again, path)).toEqual(bytes('new keys'));
      }
    });
  });

  it('encrypts for a hardware key with the stanza that existing age plugins read', async () => {
    const recipients = ['age1tag1qw0y4fl8rqngf0srx6caavpgynup60qksqltmfyy75xv9hl0yzfcj3r8nm4'];

    const sealed = await createEnvelope({ recipients }, { armored: true }).seal(bytes('old keys'), path);

    expect(readAgeHeader(sealed, path).stanzas).toEqual(['p256tag']);
  });
});
