import { type ParsedNode, parseAllDocuments } from 'yaml';
import { fieldAt, stringAt } from '../yaml/index.ts';
import { type Access, accessOf } from './access.ts';
import { cipherLabel, type EncryptionLayout, isLocalKey, layoutFrom } from './encryption-layout.ts';
import { LEGACY_KEYS } from './encryption-rules.ts';
import { MOVED_COMMENT, type MovableKind } from './new-document.ts';
import { problemsOf } from './problems.ts';
import { clusterOf } from './role.ts';
import { legacyShape } from './shapes/legacy.ts';
import { applyEdits, type Edit } from './yaml/edits.ts';
import type { Value } from './yaml/emit.ts';
import { contentEnd, pairOf } from './yaml/nodes.ts';
import { documentOf } from './yaml/parse.ts';
import { lineEnd } from './yaml/source.ts';

/** Converts a typed config document to v1alpha1 `cluster` fields. Returns undefined if they cannot express it. */
type Conversion = (document: unknown, access: Access) => Readonly<Record<string, Value>> | undefined;

/**
 * How to convert each typed document back to v1alpha1 `cluster` fields. `after` lists the fields to insert them after,
 * in order of preference, to match `talosctl gen config`.
 */
const RETURNS: Readonly<Record<MovableKind, { readonly after: readonly string[]; readonly fieldsOf: Conversion }>> = {
  KubeEtcdEncryptionConfig: {
    after: ['token'],
    fieldsOf(document, { config }) {
      if (!hasOnly(document, 'config', ['resources'])) return undefined;
      return legacyEncryptionFields(layoutFrom(fieldAt(document, 'config', 'resources'), config.where ?? 'the config'));
    },
  },
  KubeServiceAccountConfig: {
    after: ['aggregatorCA', 'ca'],
    fieldsOf(document, access) {
      const key = stringAt(document, 'issuer', 'privateKey');
      if (key === undefined || !hasOnly(document, 'issuer', ['privateKey', 'issuerURL'])) return undefined;
      // Convert only if the token issuer is the cluster endpoint, because the v1alpha1 field implies that issuer.
      const endpoint = clusterOf(access)?.getIn(['controlPlane', 'endpoint']);
      if (stringAt(document, 'issuer', 'issuerURL') !== endpoint) return undefined;
      return { serviceAccount: { key: legacyShape.write(key) } };
    },
  },
};

/**
 * Puts the content of a document that Ichor added back into the v1alpha1 fields that it came from, if they can express
 * it. Talos before 1.14 refuses a config with such a document, so it would prevent a rollback. A document that the
 * user wrote is never moved.
 */
export function returnFields(access: Access, kind: MovableKind): Access {
  const { text, where, documents } = access.config;
  const [document, cluster] = [documentOf(access.config, kind), clusterOf(access)];
  if (document === undefined || cluster === undefined) return access;
  const { start, map } = document;
  const body = text.slice(start, documents.find((each) => each.start > start)?.start);
  if (!body.includes(MOVED_COMMENT)) return access;
  // Parse the document again in full, because `map` omits the keys that Ichor does not read, which must not be lost.
  const [whole] = parseAllDocuments(body, { schema: 'failsafe' });
  const fields = RETURNS[kind].fieldsOf(whole?.toJS(), access);
  if (fields === undefined) return access;

  const end = lineEnd(text, contentEnd(text, map as ParsedNode));
  const after = RETURNS[kind].after.find((key) => pairOf(cluster, key) !== undefined) ?? '';
  const isFirst = !text.startsWith('---', start) && text.startsWith('---', end);
  const edits: Edit[] = [
    ...Object.entries(fields).flatMap(([key, value]) => access.changes.addField(cluster, after, key, value)),
    { start, end: isFirst ? lineEnd(text, end) : end, text: '' },
  ];
  const returned = accessOf(applyEdits(text, edits), where, access.known);
  return problemsOf(returned).length === 0 ? returned : access;
}

/** Whether `section` is the document's only field besides `apiVersion` and `kind`, and has no keys but `keys`. */
function hasOnly(document: unknown, section: string, keys: readonly string[]): boolean {
  const isWithin = (value: unknown, allowed: readonly string[]): boolean =>
    Object.keys(Object(value)).every((key) => allowed.includes(key));
  return isWithin(document, ['apiVersion', 'kind', section]) && isWithin(fieldAt(document, section), keys);
}

/** Whether the v1alpha1 fields can express these encryption rules. */
export function fitsLegacyFields(layout: EncryptionLayout): boolean {
  return legacyEncryptionFields(layout) !== undefined;
}

function legacyEncryptionFields([rule, ...others]: EncryptionLayout): Record<string, string> | undefined {
  if (rule?.resources.join() !== 'secrets' || others.length > 0) return undefined;
  const keys = LEGACY_KEYS.flatMap((slot) => {
    const key = rule.ciphers.filter(isLocalKey).find((each) => cipherLabel(each) === cipherLabel(slot));
    return key === undefined ? [] : [{ ...slot, secret: key.secret.expose() }];
  });
  // Without a key, keep KubeEtcdEncryptionConfig: Talos 1.14 requires it or a v1alpha1 key field on a control plane.
  if (keys.length === 0) return undefined;
  if (rule.ciphers.map(cipherLabel).join() !== [...keys.map(cipherLabel), 'identity'].join()) return undefined;
  return Object.fromEntries(keys.map(({ field, secret }) => [field, secret]));
}
