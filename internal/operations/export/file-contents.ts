import { isMap, isPair, isScalar, isSeq, parseAllDocuments, visit } from 'yaml';
import { TALOSCTL_LAYOUT, TERRAFORM_LAYOUT } from '../../../pkg/bundle/index.ts';
import { decodeLossy, type EncryptedFile, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import { CLUSTER_API_FIELDS } from './cluster-api.ts';

/** The names that lead to one value. A list counts as one value. */
type Field = readonly string[];

/** What a file has that an export could destroy. It holds no value. */
export interface FileContents {
  /** `unknown` for a tool that Ichor cannot read, and for any other file that is not text. */
  readonly encryption: EncryptedFile | 'unknown' | undefined;
  /** Whether the file is plain JSON. */
  readonly isJson: boolean;
  /** The fields that have a value. Empty if they are encrypted too, and Ichor has no key. */
  readonly fields: readonly Field[];
}

/** The fields that the formats write. `changed-fields` has the same, as dotted names. */
const EXPORTED: readonly Field[] = [TALOSCTL_LAYOUT, TERRAFORM_LAYOUT]
  .flatMap(({ format: _format, cas, ...others }) => [
    ...Object.values(others),
    ...Object.values(cas).flatMap(({ certificate, key }) => [certificate, key]),
  ])
  .concat(CLUSTER_API_FIELDS);

/** A variable in HCL, dotenv or TOML. The padding of base64 does not match. */
const ASSIGNMENT = /^\uFEFF?[ \t]*(?:export +)?([\w.-]+)[ \t]*=[ \t]*[^=\s]/gm;

/** Describes any file. `decrypted` is its content, if Ichor could decrypt it. */
export function contentsOf(bytes: Uint8Array, decrypted: Uint8Array = bytes): FileContents {
  const [stored, text] = [decodeLossy(bytes), decodeLossy(decrypted)];
  const sealed = recogniseEncrypted(text);
  const fields = sealed?.format === 'binary' ? [] : fieldsIn(text);
  const isOpaque = /[\0\uFFFD]|^-----BEGIN PGP MESSAGE/m.test(stored);
  const encryption = recogniseEncrypted(stored) ?? (isOpaque ? 'unknown' : undefined);
  return {
    encryption,
    isJson: encryption === undefined && /^\s*\{/.test(stored),
    fields: fields.filter(([name]) => sealed?.tool !== 'SOPS' || name !== 'sops'),
  };
}

/** The fields that no format writes, apart from those in `copied`, which is a bundle that is exported as it is. */
export function otherFields({ fields }: FileContents, copied: Uint8Array | undefined): Field[] {
  const written = [...EXPORTED, ...(copied ? contentsOf(copied).fields : [])];
  const names = new Set(written.map((field) => field.join('.')));
  return fields.filter((field) => !names.has(field.join('.')));
}

/** Where a file has Terraform's `machine_secrets`, if it has them once. Empty if they are the whole file. */
export function placeOfMachineSecrets({ fields }: FileContents): Field | undefined {
  const mark = TERRAFORM_LAYOUT.cas['kubernetes-aggregator'].certificate;
  const [only, another] = fields.filter((field) => field.slice(-mark.length).join() === mark.join());
  return another === undefined ? only?.slice(0, -mark.length) : undefined;
}

/** Reads past syntax errors, because the owner needs the variables of a damaged file too. */
function fieldsIn(text: string): Field[] {
  const fields: Field[] = [...text.matchAll(ASSIGNMENT)].map((match) => match.slice(1));
  for (const document of parseAllDocuments(text.replace(/\r\n?/g, '\n'), {
    schema: 'failsafe',
    uniqueKeys: false,
    logLevel: 'silent',
  })) {
    visit(document, {
      Pair(_index, pair, parents) {
        const { value } = pair;
        if (isMap(value) && value.items.length > 0) return undefined;
        // An export that was cut short ends in a name without a value.
        if (value === null || (isScalar(value) && value.value === '')) return undefined;
        const names = [...parents, pair].filter(isPair).map(({ key }) => String(key));
        fields.push(parents.some(isSeq) ? ['[]', ...names] : names);
        return visit.SKIP;
      },
    });
  }
  return fields;
}
