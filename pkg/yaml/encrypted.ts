import { YamlError } from './error.ts';
import { parseDocuments, plainValue } from './parse.ts';
import { fieldAt } from './values.ts';

/** The tools whose encrypted files Ichor recognises, as messages name them. */
export type EncryptionTool = 'SOPS' | 'age' | 'talm' | 'git-crypt' | 'Ansible Vault';

/** What an encrypted file shows without a key. */
export interface EncryptedFile {
  readonly tool: EncryptionTool;
  /** `binary` if the content is encrypted as a whole. Otherwise only the values are, and the field names are readable. */
  readonly format: 'yaml' | 'json' | 'binary';
  /** What the field names show it to be. Absent for any other content, and for a `binary` file. */
  readonly holds?: 'bundle' | 'machine config' | 'talosconfig' | 'kubeconfig' | undefined;
  /** The approximate size of a `binary` file's content, in bytes. */
  readonly size?: number;
}

/** The first bytes of a file that is encrypted as a whole, and the bytes of content for each byte of the file. */
const HEADERS: readonly (readonly [EncryptionTool, RegExp, number])[] = [
  ['git-crypt', /^\0GITCRYPT\0/, 1],
  ['age', /^age-encryption\.org\/v1/, 1],
  ['age', /^\s*-----BEGIN AGE ENCRYPTED FILE-----/, 3 / 4],
  ['Ansible Vault', /^\s*\$ANSIBLE_VAULT;/, 1 / 4],
];

const TALM_VALUE = /^[ \t-]*(?:[\w"'.-]+: +)?["']?ENC\[AGE,data:/m;
const VAULT_VALUE = /: !vault \|-?\s+\$ANSIBLE_VAULT;/;

/** For each kind of content, the fields that only it has. */
const CONTENTS: readonly (readonly [EncryptedFile['holds'], readonly string[]])[] = [
  ['bundle', ['trustdinfo', 'certs']],
  ['machine config', ['machine.token', 'cluster']],
  ['kubeconfig', ['contexts', 'clusters']],
  ['talosconfig', ['contexts', 'context']],
];

/** Whether text has the metadata of a SOPS file. That of a manifest inside a plain machine config does not count. */
export function looksLikeSops(text: string): boolean {
  return (
    /(?<![\w-])mac["']?: *["']?ENC\[AES256_GCM,/.test(text) &&
    (/^\uFEFF?["']?sops["']?:|"sops": *\{/m.test(text) || isJson(text))
  );
}

/** Recognises an encrypted file by its content; `undefined` for a plain one. Pass a binary file through `decodeLossy`. */
export function recogniseEncrypted(text: string): EncryptedFile | undefined {
  const header = HEADERS.find(([, start]) => start.test(text));
  if (header !== undefined) return { tool: header[0], format: 'binary', size: text.length * header[2] };
  const tool = looksLikeSops(text)
    ? 'SOPS'
    : TALM_VALUE.test(text)
      ? 'talm'
      : VAULT_VALUE.test(text) && 'Ansible Vault';
  if (!tool) return undefined;
  const documents = documentsIn(text);
  const data = fieldAt(documents[0], 'data');
  if (tool === 'SOPS' && typeof data === 'string') return { tool, format: 'binary', size: (data.length * 3) / 4 };
  const has = (field: string): boolean => documents.some((each) => fieldAt(each, ...field.split('.')) !== undefined);
  const holds = CONTENTS.find(([, fields]) => fields.every(has))?.[0];
  return { tool, format: isJson(text) ? 'json' : 'yaml', holds };
}

/** Says that a file is encrypted and how to decrypt it, as the rest of a sentence that starts with its name. */
export function encryptedProblem({ tool, format }: EncryptedFile): string {
  const advice: Record<EncryptionTool, string> = {
    SOPS: 'Decrypt it with sops decrypt',
    age: 'Decrypt it with age --decrypt',
    talm: 'Run talm init --decrypt, and use the file that it writes',
    'git-crypt': 'Run git-crypt unlock',
    'Ansible Vault': format === 'binary' ? 'Decrypt it with ansible-vault view' : 'Render it with Ansible',
  };
  return `is encrypted with ${tool}. ${advice[tool]}`;
}

/** Refuses a file that must be plain. @throws {YamlError} */
export function refuseEncrypted(text: string): void {
  const encrypted = recogniseEncrypted(text);
  if (encrypted !== undefined) throw new YamlError(encryptedProblem(encrypted));
}

function isJson(text: string): boolean {
  return /^\s*\{/.test(text);
}

function documentsIn(text: string): unknown[] {
  try {
    return parseDocuments(text, 'failsafe').map(plainValue);
  } catch (error) {
    if (error instanceof YamlError) return [];
    throw error;
  }
}
