import { type ParsedNode, parseAllDocuments } from 'yaml';
import { z } from 'zod';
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

/** Fields of `cluster`, or undefined if they cannot say what the document says. */
type Conversion = (document: unknown, access: Access) => Readonly<Record<string, Value>> | undefined;

const head = { apiVersion: z.string(), kind: z.string() };
const Encryption = z.strictObject({ ...head, config: z.strictObject({ resources: z.unknown() }) });
const ServiceAccount = z.strictObject({
  ...head,
  issuer: z.strictObject({ privateKey: z.string(), issuerURL: z.string() }),
});

/** `after` lists the fields to write behind, best first, so that the result is in the order of `talosctl gen config`. */
const RETURNS: Readonly<Record<MovableKind, { readonly after: readonly string[]; readonly fieldsOf: Conversion }>> = {
  KubeEtcdEncryptionConfig: {
    after: ['token'],
    fieldsOf(document, { config }) {
      const { data } = Encryption.safeParse(document);
      return data && legacyEncryptionFields(layoutFrom(data.config.resources, config.where ?? 'the config'));
    },
  },
  KubeServiceAccountConfig: {
    after: ['aggregatorCA', 'ca'],
    fieldsOf(document, access) {
      const issuer = ServiceAccount.safeParse(document).data?.issuer;
      // With the v1alpha1 field, the issuer is always the cluster endpoint.
      if (issuer === undefined || issuer.issuerURL !== clusterOf(access)?.getIn(['controlPlane', 'endpoint'])) return;
      return { serviceAccount: { key: legacyShape.write(issuer.privateKey) } };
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
  // `map` omits the keys that Ichor does not read, and those must not be lost.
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

/** Whether the v1alpha1 fields can express a layout. */
export function fitsLegacyFields(layout: EncryptionLayout): boolean {
  return legacyEncryptionFields(layout) !== undefined;
}

function legacyEncryptionFields([rule, ...others]: EncryptionLayout): Record<string, string> | undefined {
  if (rule?.resources.join() !== 'secrets' || others.length > 0) return undefined;
  const keys = LEGACY_KEYS.flatMap((slot) => {
    const key = rule.ciphers.filter(isLocalKey).find((each) => cipherLabel(each) === cipherLabel(slot));
    return key === undefined ? [] : [{ ...slot, secret: key.secret.expose() }];
  });
  // Talos 1.14 refuses a control plane with neither a field nor the document.
  if (keys.length === 0) return undefined;
  if (rule.ciphers.map(cipherLabel).join() !== [...keys.map(cipherLabel), 'identity'].join()) return undefined;
  return Object.fromEntries(keys.map(({ field, secret }) => [field, secret]));
}
