import { generateKeyPairSync } from 'node:crypto';
import { expect, it } from 'vitest';
import { parsePem, writePemBlock } from '../../../pkg/pki/index.ts';
import { BROKEN_CAS, COMPANY_EXTENSIONS, ODD_CAS, ORDINARY_CAS } from '../../builders/odd-cas.ts';
import { aRawCa, commonName, ecKey, type RawCa, rsaKey, text } from '../../builders/raw-ca.ts';
import {
  CLIENT_PAIRS,
  chainsPresented,
  replaceCa,
  replaceServiceAccountKey,
  whyCaIsRefused,
  whyServiceAccountKeyIsRefused,
} from '../../support/foreign-keys.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { toolPath } from '../../tools/tools.ts';

/** What `test/tools/pkijudge` says about one pair: Go's error for each use, or an empty text. */
interface Verdict {
  readonly ca: string;
  readonly serviceAccount: string;
  readonly client: string;
  readonly chain: number;
}

async function askGo(pairs: Readonly<Record<string, RawCa>>): Promise<(Verdict & { name: string; pair: RawCa })[]> {
  const input = JSON.stringify(Object.values(pairs));
  const verdicts = JSON.parse(await output(toolPath('pkijudge'), [], { input })) as Verdict[];
  return Object.entries(pairs).map(([name, pair], index) => ({ ...(verdicts[index] as Verdict), name, pair }));
}

const BROKEN = Object.fromEntries(Object.entries(BROKEN_CAS).map(([name, [pair]]) => [name, pair]));

/** Each one changes a tag, a length or a value into a near miss. */
const FLIPS = [0x01, 0x20, 0x80];

function flipped(bytes: Uint8Array, offset: number, mask: number): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(offset) ^ mask, offset);
  return copy;
}

/** An intermediate with every octet of its body changed in turn. No check of a root's own signature hides a fault. */
function changedCertificates(): Record<string, RawCa> {
  const [subject, issuer] = [commonName(text(0x13, 'CA')), commonName(text(0x0c, 'Root'))];
  const fields = { key: ecKey(), signer: ecKey(), subject, issuer, extensions: COMPANY_EXTENSIONS };
  const changed: Record<string, RawCa> = {};
  aRawCa({
    ...fields,
    edit(body) {
      for (const offset of body.keys()) {
        for (const mask of FLIPS)
          changed[`octet ${offset} ^ ${mask}`] = aRawCa({ ...fields, edit: () => flipped(body, offset, mask) });
      }
      return body;
    },
  });
  return changed;
}

/** A key of each form with every octet changed in turn. Of RSA's long numbers, a sample. */
function changedKeys(): Record<string, RawCa> {
  const [ec, rsa, ed25519] = [ecKey(), rsaKey(2048), generateKeyPairSync('ed25519').privateKey];
  const forms = [
    [ec, 'sec1'],
    [ec, 'pkcs8'],
    [rsa, 'pkcs8'],
    [ed25519, 'pkcs8'],
  ] as const;
  return Object.fromEntries(
    forms.flatMap(([key, type]) => {
      const { crt } = aRawCa({ key });
      return parsePem(key.export({ type, format: 'pem' }).toString()).flatMap(({ label, bytes }) =>
        [...bytes.keys()]
          .filter((offset) => offset < 140 || offset % 23 === 0)
          .map((offset) => [
            `${key.asymmetricKeyType} ${type} octet ${offset}`,
            { crt, key: writePemBlock(label, flipped(bytes, offset, FLIPS[offset % FLIPS.length] ?? 1)) },
          ]),
      );
    }),
  );
}

describeReal('the same certificates and keys in Go and in Ichor', { tools: ['pkijudge'] }, () => {
  it('are sorted into the lists of the unit tests as Go sorts them', async () => {
    const working = await askGo({ ...ORDINARY_CAS, ...ODD_CAS });
    const broken = await askGo(BROKEN);

    expect(working.filter(({ ca }) => ca !== '').map(({ name, ca }) => `${name}: ${ca}`)).toEqual([]);
    // Go 1.27 takes a value of any type in a name. Nodes run programs built with older Go, so Ichor must refuse it.
    expect(broken.filter(({ ca }) => ca === '').map(({ name }) => name)).toEqual(['a UniversalString']);
  });

  it.each([
    ['known faults', () => BROKEN],
    ['changed certificates', changedCertificates],
    ['changed keys', changedKeys],
  ])('a rotation introduces nothing that Go refuses: %s', async (_what, pairs) => {
    const verdicts = await askGo(pairs());
    const introduced: string[] = [];

    for (const { name, pair, ca } of verdicts)
      if (ca !== '' && whyCaIsRefused(pair) === undefined) introduced.push(`${name}, as a CA: ${ca}`);
    for (const { name, pair, serviceAccount } of verdicts) {
      if (serviceAccount !== '' && whyServiceAccountKeyIsRefused(pair.key) === undefined)
        introduced.push(`${name}, for tokens: ${serviceAccount}`);
    }

    expect(verdicts.filter(({ ca }) => ca !== '').length).toBeGreaterThan(30);
    expect(introduced).toEqual([]);
  });

  it('what Go runs with can be imported and replaced', async () => {
    const failures: string[] = [];
    const attempt = (name: string, work: Promise<void>) => work.catch((error) => failures.push(`${name}: ${error}`));

    for (const { name, pair, ca, serviceAccount } of await askGo({ ...ORDINARY_CAS, ...ODD_CAS })) {
      if (ca === '') await attempt(`${name}, as a CA`, replaceCa(pair));
      if (serviceAccount === '') await attempt(`${name}, for tokens`, replaceServiceAccountKey(pair.key));
    }

    expect(failures).toEqual([]);
  });

  it('a talosconfig and a kubeconfig give the chain that talosctl and kubectl present', async () => {
    for (const { name, pair, client, chain } of await askGo(CLIENT_PAIRS)) {
      const presented = await chainsPresented(pair).catch(String);

      expect.soft({ name, client, presented }).toEqual({ name, client: '', presented: [chain, chain] });
    }
  });
});
