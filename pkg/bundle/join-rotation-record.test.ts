import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { aBundleDocument, aNewCa } from '../../test/builders/bundle.ts';
import { JOIN_TARGETS, joinFingerprints, newJoinSecrets, Secret } from '../pki/index.ts';
import { joinSecretsOf } from './bundle.ts';
import {
  createJoinRotationRecord,
  joinRecordStanding,
  parseJoinRotationRecord,
  writeJoinRotationRecord,
} from './join-rotation-record.ts';

const document = await aBundleDocument();
const { bundle } = document;
const next = newJoinSecrets(JOIN_TARGETS);
const record = createJoinRotationRecord(bundle, next, { operation: 'uid-1' });
const text = writeJoinRotationRecord(record);
const parse = (changed: string, against = bundle) => parseJoinRotationRecord(changed, 'joinrotation.yaml', against);

describe('join secrets', () => {
  it.each([0, 7, 255])('are generated in the formats that talosctl uses (every random byte: %i)', (byte) => {
    const made = newJoinSecrets(JOIN_TARGETS, (length) => Buffer.alloc(length, byte));
    for (const token of [made.talosToken, made.bootstrapToken]) {
      expect(token?.expose()).toMatch(/^[0-9a-z]{6}\.[0-9a-z]{16}$/);
    }
    expect(Buffer.from(made.clusterIdentity?.secret.expose() ?? '', 'base64')).toHaveLength(32);
  });

  it('can be replaced in a bundle in the same edit as a CA, without changing unrelated lines', async () => {
    const replaced = document.replace({ join: next, talos: await aNewCa('talos') });
    expect(joinSecretsOf(replaced.bundle)).toEqual(next);
    const [before = [], after = []] = [document, replaced].map((each) =>
      Buffer.from(each.expose()).toString().split('\n'),
    );
    const changed = after.filter((line, at) => line !== before[at]).map((line) => line.trim().split(':')[0]);
    expect(changed).toEqual(['id', 'secret', 'bootstraptoken', 'token', 'crt', 'key']);
  });

  it('cannot be replaced if the new bootstrap token has the same token ID as the old token', () => {
    const bootstrapToken = Secret.of('token', `${bundle.bootstrapToken.expose().slice(0, 6)}.0000000000000000`);
    expect(() => document.replace({ join: { bootstrapToken } })).toThrow('the new bootstrap token ID equals');
  });
});

describe('joinrotation.yaml', () => {
  it('reports, when parsed, whether the bundle still has the old join secrets or already has the new ones', () => {
    const replaced = document.replace({ join: next }).bundle;
    expect([parse(text), parse(text, replaced), parse(text.replaceAll('\n', '\r\n'))]).toEqual([
      record,
      record,
      record,
    ]);
    expect(Object.values(joinRecordStanding(record, bundle))).toEqual(['pending', 'pending', 'pending']);
    expect(Object.values(joinRecordStanding(record, replaced))).toEqual(['replaced', 'replaced', 'replaced']);
  });

  it('contains only the secrets that are being rotated', () => {
    const one = parse(writeJoinRotationRecord(createJoinRotationRecord(bundle, newJoinSecrets(['talos-token']))));
    expect(Object.keys(joinFingerprints(one.old))).toEqual(['talos-token']);
  });

  it('does not reveal the cluster ID when the parsed record is inspected or serialized', () => {
    expect(inspect(record, { depth: null }) + JSON.stringify(record)).not.toContain(bundle.clusterId);
  });

  it.each([
    ['an edited value', text.replace(next.talosToken?.expose() ?? '', 'aaaaaa.bbbbbbbbbbbbbbbb'), 'does not match'],
    ['a lost entry', text.slice(0, text.indexOf('cluster-identity')), 'does not match'],
    ['a lost field', text.slice(0, text.indexOf('    newSecret')), 'newSecret: is missing'],
    ['a newer version', text.replace('version: 1', 'version: 2'), 'written by a newer Ichor'],
  ])('refuses %s', (_name, changed, message) => {
    expect(() => parse(changed)).toThrow(message);
  });

  it('is refused when the bundle has neither the old nor the new value of a rotated secret', () => {
    const other = document.replace({ join: newJoinSecrets(['bootstrap-token']) }).bundle;
    expect(() => parse(text, other)).toThrow('bootstrap-token: the bundle has neither the old nor the new value');
  });
});
