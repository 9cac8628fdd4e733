import type { ParsedNode, Scalar, YAMLMap, YAMLSeq } from 'yaml';
import type { Certificate, Fingerprint, PrivateKeyPem } from '../pki/index.ts';
import { distinctCertificates } from '../pki/index.ts';
import type { Access } from './access.ts';
import { MachineConfigError } from './error.ts';
import { certificatesIn, keyFingerprintIn, type ScalarField } from './material.ts';
import type { Shape } from './shapes/shape.ts';
import type { Arrangement, Block, Entries } from './trust-list.ts';
import type { Edit } from './yaml/edits.ts';
import { placeAt } from './yaml/source.ts';

/** The fields that hold one CA in a machine config. */
export interface CaHome {
  readonly shape: Shape['name'];
  /** The path of the CA's field, such as `machine.ca` or `KubeAPIServerCAConfig.issuingCA`. */
  readonly path: string;
  readonly issuing: IssuingCa | undefined;
  /**
   * The list of accepted CAs, if the format has one. The aggregator CA has none before Talos 1.14, etcd before 1.15.
   */
  readonly accepted: AcceptedList | undefined;
}

/** The signing CA. On a worker, the CA that is trusted first. */
export interface IssuingCa {
  readonly certificates: readonly Certificate[];
  /** False if the key field is absent or empty, as on workers. */
  readonly hasKey: boolean;
  /** 1-based line of the certificate. */
  readonly line: number;
  /**
   * The fingerprint of the key's public half, or undefined if there is no key.
   *
   * @throws {MachineConfigError} `bad-value` if the field is not a private key.
   */
  keyFingerprint(): Fingerprint | undefined;
  /** Replaces the certificate, and also the key if the config has one. */
  set(pem: string, key: PrivateKeyPem | undefined): Edit[];
  /** Adds a final newline to the certificate if it is missing. */
  terminate(): Edit[];
}

/** A list of accepted certificates or keys, which may not exist in the config yet. */
export interface AcceptedList {
  readonly path: string;
  readonly entries: Entries;
  /** Edits the list to match `arrangement`. Unchanged entries keep their bytes. */
  arrange(arrangement: Arrangement): Edit[];
}

/** Where to look for a CA. */
export interface CaLocation {
  readonly shape: Shape;
  /** The mapping that holds the issuing CA and the accepted list. */
  readonly map: YAMLMap;
  /** The path of that mapping, such as `machine`. */
  readonly path: string;
  readonly issuingKey: string;
  /** The name of the field that lists the accepted CAs. Undefined if this config format has no such list. */
  readonly acceptedKey: string | undefined;
}

/** Reads the CA at `location`. @throws {MachineConfigError} for an invalid value. */
export function readCaHome(access: Access, location: CaLocation): CaHome {
  const { shape, map, path, issuingKey, acceptedKey } = location;
  return {
    shape: shape.name,
    path: `${path}.${issuingKey}`,
    issuing: readIssuing(access, location),
    accepted:
      acceptedKey === undefined
        ? undefined
        : readList(access, {
            shape,
            map,
            key: acceptedKey,
            path: `${path}.${acceptedKey}`,
            after: issuingKey,
            blocksOf: (field, pem) => certificatesIn(access, field, pem).map(blockOf),
          }),
  };
}

/** Converts a certificate to the form used for editing `acceptedCAs` lists: its PEM, with its fingerprint as the ID. */
export function blockOf(certificate: Certificate): Block {
  return { id: certificate.fingerprint, pem: certificate.pem, certificate };
}

function readIssuing(access: Access, { shape, map, path, issuingKey }: CaLocation): IssuingCa | undefined {
  const base = `${path}.${issuingKey}`;
  const parent = access.fields.map(map, issuingKey, base);
  if (parent === undefined) return undefined;
  const certificatePath = `${base}.${shape.certificateKey}`;
  const scalar = access.fields.scalar(parent, shape.certificateKey, certificatePath);
  const keyScalar = access.fields.scalar(parent, 'key', `${base}.key`);
  const keyField =
    keyScalar === undefined || keyScalar.value === '' ? undefined : { scalar: keyScalar, path: `${base}.key` };
  if (scalar === undefined || scalar.value === '') {
    if (keyField === undefined) return undefined;
    const place = placeAt(access.config, keyField.scalar.range[0], certificatePath);
    throw new MachineConfigError('missing-value', 'a CA key without its certificate', place);
  }
  const field: ScalarField = { scalar, path: certificatePath };
  const pem = shape.read(access, field);
  // A certificate that is repeated still is the one that signs.
  const certificates = distinctCertificates(certificatesIn(access, field, pem));
  return {
    certificates,
    hasKey: keyField !== undefined,
    keyFingerprint: () =>
      keyField === undefined
        ? undefined
        : access.once(keyField.path, () =>
            keyFingerprintIn(access, keyField, shape.read(access, keyField), certificates[0]),
          ),
    line: placeAt(access.config, scalar.range[0]).line ?? 1,
    set: (next, key) => [
      ...access.changes.setScalar(scalar, shape.write(next)),
      ...(key === undefined || keyField === undefined
        ? []
        : access.changes.setScalar(keyField.scalar, shape.write(key.expose()))),
    ],
    terminate: () => (pem.endsWith('\n') ? [] : access.changes.setScalar(scalar, shape.write(`${pem}\n`))),
  };
}

/** Where to find a list of accepted certificates or keys in a machine config. */
export interface ListLocation {
  readonly shape: Shape;
  /** The mapping that holds the list; undefined if it does not exist yet. */
  readonly map: YAMLMap | undefined;
  readonly key: string;
  readonly path: string;
  /** The field after which the list is inserted if it does not exist. */
  readonly after: string;
  readonly blocksOf: (field: ScalarField, pem: string) => Block[];
  /** Override how the list is created and removed, for a list that is nested one level deeper. */
  readonly create?: (values: readonly ReturnType<Shape['item']>[]) => Edit[];
  readonly remove?: () => Edit[];
}

interface ListEntry {
  readonly scalar: Scalar.Parsed;
  readonly blocks: readonly Block[];
  readonly isTerminated: boolean;
}

/** Reads a list of accepted certificates or keys. @throws {MachineConfigError} for a broken entry. */
export function readList(access: Access, location: ListLocation): AcceptedList {
  const { shape, map, key, path } = location;
  const list = map && access.fields.list(map, key, path);
  const entries = (list?.items ?? []).map((item, position): ListEntry => {
    const field = shape.itemField(access, item as ParsedNode, `${path}[${position}]`);
    const pem = shape.read(access, field);
    return { scalar: field.scalar, blocks: location.blocksOf(field, pem), isTerminated: pem.endsWith('\n') };
  });
  return {
    path,
    entries: entries.map(({ blocks }) => blocks),
    arrange: (arrangement) => arrange(access, location, { list, entries }, arrangement),
  };
}

function arrange(
  access: Access,
  location: ListLocation,
  { list, entries }: { readonly list: YAMLSeq | undefined; readonly entries: readonly ListEntry[] },
  arrangement: Arrangement,
): Edit[] {
  const { shape, map, key, after } = location;
  const { changes } = access;
  const added = arrangement.added.map(({ pem }) => shape.item(pem));
  const removed = new Set<number>();
  const edits: Edit[] = [];
  for (const [position, entry] of entries.entries()) {
    const next = arrangement.entries[position] ?? [];
    const isSame = next.length === entry.blocks.length && next.every(({ id }, index) => id === entry.blocks[index]?.id);
    if (next.length === 0) removed.add(position);
    else if (!isSame || !entry.isTerminated) {
      edits.push(...changes.setScalar(entry.scalar, shape.write(next.map(({ pem }) => pem).join(''))));
    }
  }
  const remaining = entries.length - removed.size + added.length;
  // If the user wrote the list in brackets, keep `[]` when it becomes empty. YAML has no empty block-style list.
  const keepsBrackets = list?.flow === true && map?.flow !== true;
  // The field may exist with a null value, so remove it before creating the list.
  const clear = map === undefined ? [] : changes.removeField(map, key);
  if (remaining === 0 && !keepsBrackets) return location.remove?.() ?? clear;
  if (list === undefined) {
    const create =
      location.create ?? ((values) => (map === undefined ? [] : changes.addField(map, after, key, values)));
    return [...clear, ...create(added)];
  }
  edits.push(...changes.removeItems(list, removed));
  edits.push(...changes.addItems(list, entries.length, added));
  return edits;
}
