import { hash } from 'node:crypto';
import { parseAllDocuments, parseDocument } from 'yaml';
import {
  type BundleDocument,
  bundleFromParts,
  decryptFile,
  type OpenBundleOptions,
  openBundle,
  readersOf,
  type SecretsBundle,
} from '../../../pkg/bundle/index.ts';
import { readSopsFile, rulesOf } from '../../../pkg/bundle/sops/metadata.ts';
import { readLimited, readProblem } from '../../../pkg/files/index.ts';
import { decodeLossy, decodeText, type Mapping, stringAt, YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { type Inventory, lossOf } from '../../rotation/history/custody.ts';
import type { ClusterStore } from '../../store/index.ts';
import { historyForExport } from '../../store/outdated-bundle.ts';
import { OperationError } from '../error.ts';
import { writeSideFile } from '../handoff/private-file.ts';
import type { ExportedBundle } from './export-bundle.ts';
import { contentsOf, type FileContents } from './file-contents.ts';
import { inventoryOf, inventoryOfExport, labelledForm, labelledInventory } from './inventory.ts';

/** A file that an export is about to replace. */
export interface EarlierExport {
  readonly path: string;
  /** Its content, if it can be opened. */
  readonly document: BundleDocument | undefined;
  readonly contents: FileContents;
  /** The settings that select which of its values SOPS encrypts. */
  sopsRules(): Mapping;
  /** Whether it is known to hold no more than the format `changed-fields` does. */
  readonly isPartial: boolean;
  /** Whether both files are plain, or are encrypted with one tool, and nothing shows that their recipients differ. */
  isEncryptedLike(exported: ExportedBundle): Promise<boolean>;
  /** Copies the file if `exported` may lack one of its keys, and returns a warning that says so. */
  keepBeside(exported: ExportedBundle): Promise<string[]>;
}

/** Reads the file that an export will replace. Errors: `refused` if it may be newer than the store's bundle. */
export async function checkOverwrite(
  store: ClusterStore,
  file: OpenBundleOptions,
  isOutdated: boolean,
): Promise<EarlierExport | undefined> {
  const { path } = file;
  const refusal = (problem: string): Error =>
    new OperationError('refused', `${path} ${problem}`, 'Choose another file. Nothing was changed.');
  const bytes = await readLimited(path, YAML_LIMITS.bytes).catch((cause: unknown) => {
    throw refusal(readProblem(cause));
  });
  if (bytes.length === 0) return undefined;
  if (isOutdated) throw refusal('may be newer than this outdated bundle');
  const { bundle } = await store.readBundle();
  const plain = await decryptFile(bytes, file).catch(() => undefined);
  const document = plain && (await openAnyFormat(plain, file, bundle).catch(() => undefined));
  const held = document ? await inventoryOfExport(document) : labelledInventory(bytes);
  const [bare, history] = [await inventoryOf(bundle), await historyForExport(store)];
  const stored = await inventoryOf(bundle, store).catch(() => bare);
  const { live } = lossOf(held ?? {}, [stored, bare], history);
  if (live.length > 0)
    throw refusal(`is newer than this bundle, or of another cluster: this store does not know its ${live.join(', ')}`);
  const contents = contentsOf(bytes, plain);
  const isHidden = plain === undefined && contents.fields.length === 0;
  return {
    path,
    document,
    contents,
    sopsRules() {
      const sops = readSopsFile(decodeLossy(bytes), path);
      return sops ? rulesOf(sops) : {};
    },
    isPartial: isHidden ? labelledForm(bytes).isPartial === true : contents.fields.every(({ length }) => length === 1),
    async isEncryptedLike(exported) {
      const tool = toolOf(contents);
      if (tool !== toolOf(contentsOf(exported.bytes))) return false;
      if (tool === undefined) return true;
      const [before, after] = [readersIn(bytes), readersIn(exported.bytes)];
      const differs = before.some((each, index) => each && after[index] && each !== after[index]);
      // An age file names no recipient, but the user's identity opens both files or neither.
      const isChecked = tool === 'age' && before[0] !== undefined;
      return !differs && (!isChecked || (plain !== undefined) === (await opens(exported.bytes, file)));
    },
    async keepBeside({ inventory }) {
      // Another tool's format has no place for a retired key, so it is enough that the store has that of a bare bundle.
      const survivors = held?.attached.length === 0 ? [inventory, stored] : [inventory];
      if (held && lossOf(held, survivors, history).keys.length === 0) return [];
      const copy = `${path}.${keptSuffix(bytes, held)}`;
      await writeSideFile(copy, bytes);
      return [
        `the earlier file ${held ? 'has' : 'cannot be opened, and may have'} keys that this export lacks. It is now ${copy}: keep it`,
      ];
    },
  };
}

function toolOf({ encryption }: FileContents): string | undefined {
  return typeof encryption === 'object' ? encryption.tool : encryption;
}

/** What a file's header, and then its label, say about its recipients. A damaged file says nothing. */
function readersIn(bytes: Uint8Array): (string | undefined)[] {
  try {
    return [readersOf(bytes, 'the export'), labelledForm(bytes).recipients];
  } catch {
    return [];
  }
}

function opens(bytes: Uint8Array, file: OpenBundleOptions): Promise<boolean> {
  return decryptFile(bytes, file).then(
    () => true,
    () => false,
  );
}

/** Names the copy of a replaced export after its keys, so that the same keys are kept only once. */
export function keptSuffix(bytes: Uint8Array, held: Inventory | undefined): string {
  return `kept-${hash('sha256', held ? JSON.stringify(held) : bytes).slice(0, 12)}`;
}

async function openAnyFormat(
  plain: Uint8Array,
  file: OpenBundleOptions,
  current: SecretsBundle,
): Promise<BundleDocument> {
  const document = await openBundle(plain, file).catch(() => {
    const first = parseAllDocuments(decodeText(plain), { schema: 'failsafe' })[0]?.toJS();
    const inSecret = stringAt(first, 'data', 'bundle');
    if (inSecret !== undefined) return openBundle(Buffer.from(inSecret, 'base64'), file);
    // The format `changed-fields` is a part of a bundle.
    const whole = parseDocument(decodeText(bundleFromParts(current, file).expose()));
    for (const [field, value] of Object.entries(first)) {
      if (!field.includes('.') || !whole.hasIn(field.split('.'))) throw new TypeError('not an export');
      whole.setIn(field.split('.'), value);
    }
    return openBundle(Buffer.from(String(whole)), file);
  });
  await inventoryOfExport(document);
  return document;
}
