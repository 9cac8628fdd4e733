import { isScalar, type ParsedNode, type Scalar } from 'yaml';
import { bootstrapTokenId, type EncryptionKey, type JoinSecrets, type Secret } from '../pki/index.ts';
import { type BundleReplacements, CA_TARGETS, caOf, joinSecretsOf, type SecretsBundle } from './bundle.ts';
import { BundleError } from './error.ts';
import type { BundlePlace, FieldPath } from './layout.ts';
import { checkReplacement, encodePem } from './material.ts';
import { mapAt, type Value } from './source.ts';
import { type Edit, scalarLike } from './splice.ts';
import { optionalValue, requiredValue } from './values.ts';

/** The edits that put new material into the text of a bundle. Errors: see `BundleDocument.replace`. */
export function replacementEdits(place: BundlePlace, bundle: SecretsBundle, replacements: BundleReplacements): Edit[] {
  const edits: Edit[] = [];
  const put = (field: FieldPath, text: string) => edits.push(editOf(place, requiredValue(place, field), text));
  for (const target of CA_TARGETS) {
    const ca = replacements[target];
    if (ca === undefined) continue;
    checkReplacement(target, caOf(bundle, target), ca, { path: place.source.path });
    put(place.layout.cas[target].certificate, encodePem(ca.certificate.pem));
    put(place.layout.cas[target].key, encodePem(ca.key.expose()));
  }
  const serviceAccount = replacements['service-account'];
  if (serviceAccount !== undefined) {
    if (serviceAccount.fingerprint === bundle.serviceAccount.fingerprint) throw unchanged(place, 'service-account key');
    put(place.layout.serviceAccountKey, encodePem(serviceAccount.privateKey.expose()));
  }
  const encryption = replacements['etcd-encryption'];
  if (encryption !== undefined) edits.push(...encryptionEdits(place, bundle, encryption));
  return [...edits, ...joinEdits(place, bundle, replacements.join ?? {})];
}

function joinEdits(place: BundlePlace, bundle: SecretsBundle, next: JoinSecrets): Edit[] {
  checkJoinReplacement(joinSecretsOf(bundle), next, place.source.path);
  const { layout } = place;
  const values: [FieldPath, Secret | undefined][] = [
    [layout.trustdToken, next.talosToken],
    [layout.bootstrapToken, next.bootstrapToken],
    [layout.clusterId, next.clusterIdentity?.id],
    [layout.clusterSecret, next.clusterIdentity?.secret],
  ];
  return values.flatMap(([field, value]) =>
    value ? [editOf(place, requiredValue(place, field), value.expose())] : [],
  );
}

/** Throws `unchanged` if a new token, bootstrap token ID, cluster ID or cluster secret equals the old one. */
export function checkJoinReplacement(old: ReturnType<typeof joinSecretsOf>, next: JoinSecrets, path: string): void {
  const { talosToken, bootstrapToken, clusterIdentity } = next;
  const same = {
    'Talos token': talosToken?.equals(old.talosToken),
    // The token ID must change too. Talos never updates an existing token Secret, so the old token would stay valid.
    'bootstrap token ID': bootstrapToken && bootstrapTokenId(bootstrapToken) === bootstrapTokenId(old.bootstrapToken),
    'cluster ID': clusterIdentity?.id.equals(old.clusterIdentity.id),
    'cluster secret': clusterIdentity?.secret.equals(old.clusterIdentity.secret),
  };
  const [what] = Object.entries(same).find(([, isSame]) => isSame) ?? [];
  if (what !== undefined)
    throw new BundleError('unchanged', { path }, `the new ${what} equals the one that it replaces`);
}

function editOf(place: BundlePlace, value: Value, text: string): Edit {
  const { start, end, style } = value;
  return { start, end, text: scalarLike(style, text, place.source.text.slice(start, end)) };
}

/** A key of the same provider replaces the value; a key of the other provider replaces the field's name as well. */
function encryptionEdits(place: BundlePlace, bundle: SecretsBundle, key: EncryptionKey): Edit[] {
  const { path } = place.source;
  if (key.provider !== 'secretbox' && key.provider !== 'aescbc') {
    throw new BundleError(
      'unsupported',
      { path },
      `a bundle has no field for an encryption key of the provider ${key.provider}`,
    );
  }
  const known = [bundle.secretboxEncryptionSecret, bundle.aescbcEncryptionSecret];
  if (known.some((secret) => secret?.equals(key.secret))) throw unchanged(place, 'encryption key');
  const field = place.layout[key.provider];
  const present = optionalValue(place, field);
  const text = key.secret.expose();
  if (present !== undefined) {
    // A new secretbox key also removes the retired aescbc key, or talosctl would put it into every generated config.
    const retired = key.provider === 'secretbox' ? removeField(place, place.layout.aescbc) : [];
    return [editOf(place, present, text), ...retired];
  }
  const otherField = place.layout[key.provider === 'secretbox' ? 'aescbc' : 'secretbox'];
  const other = optionalValue(place, otherField);
  if (other === undefined) return [addField(place, field, text)];
  return [renameField(place, otherField, field), editOf(place, other, text)];
}

/** Gives a value to a field that is empty, or writes the field before the first one of its mapping. */
function addField({ map: root, source }: BundlePlace, field: FieldPath, value: string): Edit {
  const map = mapAt(root, field.slice(0, -1));
  const empty = map?.items.find((item) => isScalar(item.key) && item.key.value === field.at(-1));
  const [start = 0, keyEnd] = ((empty ?? map?.items[0])?.key as ParsedNode | undefined)?.range ?? [];
  const text = map?.flow ? `"${field.at(-1)}": "${value}"` : `${field.at(-1)}: ${value}`;
  if (empty !== undefined) return { start, end: (empty.value as ParsedNode | null)?.range[1] ?? keyEnd ?? start, text };
  const lineBreak = /(\r\n|\n|\r) *$/.exec(source.text.slice(0, start))?.[0] ?? ' ';
  return { start, end: start, text: `${text}${map?.flow ? ',' : ''}${lineBreak}` };
}

function removeField(place: BundlePlace, field: FieldPath): Edit[] {
  const value = optionalValue(place, field);
  const map = mapAt(place.map, field.slice(0, -1));
  if (value === undefined || map === undefined) return [];
  const { text } = place.source;
  // In JSON or flow style, empty the field instead of removing it, because Terraform expects every attribute.
  if (map.flow)
    return [{ start: value.start, end: value.end, text: place.layout.format === 'talosctl' ? '""' : 'null' }];
  const key = map.items.find((item) => isScalar(item.key) && item.key.value === field.at(-1))?.key as ParsedNode;
  const start = text.slice(0, key.range[0]).replace(/ +$/, '').length;
  const restOfLine = /^.*(\r\n|\n|\r)?/.exec(text.slice(value.end - 1))?.[0] ?? '';
  return [{ start, end: value.end - 1 + restOfLine.length, text: '' }];
}

function renameField(place: BundlePlace, from: FieldPath, to: FieldPath): Edit {
  const [oldName, newName] = [from.at(-1) ?? '', to.at(-1) ?? ''];
  const map = mapAt(place.map, from.slice(0, -1));
  const pair = map?.items.find((item) => isScalar(item.key) && item.key.value === oldName);
  const empty = map?.items.find((item) => isScalar(item.key) && item.key.value === newName);
  const { path } = place.source;
  if (empty !== undefined) {
    throw new BundleError('unsupported', { path, field: to.join('.') }, 'has no value; remove that line first');
  }
  const key = pair?.key as unknown as Scalar & ParsedNode;
  const [start, end] = key.range;
  return { start, end, text: scalarLike(key.type ?? 'PLAIN', newName, '') };
}

function unchanged(place: BundlePlace, what: string): BundleError {
  return new BundleError('unchanged', { path: place.source.path }, `the new ${what} equals the one that it replaces`);
}
