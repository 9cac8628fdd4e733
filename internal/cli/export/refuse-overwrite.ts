import { gapsAmong } from '../../../pkg/bundle/sops/coverage.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import type { ExportedBundle } from '../../operations/export/export-bundle.ts';
import {
  contentsOf,
  type FileContents,
  otherFields,
  placeOfMachineSecrets,
} from '../../operations/export/file-contents.ts';
import type { EarlierExport } from '../../operations/export/overwrite.ts';
import { exposureAdvice, exposuresOf } from '../../operations/stale/git-exposure.ts';
import { someNames } from '../../rotation/names.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { DeletedCluster } from '../kubernetes/deleted-cluster.ts';
import { commandFor, type OpenedTarget } from '../open-target.ts';

/** For each `--format` that cannot be encrypted, the command that the user loads the export with. */
export const READERS: Readonly<Record<string, string>> = {
  terraform: 'terraform import',
  'cluster-api': 'kubectl apply',
};

const PARTIAL = 'may hold a whole bundle, and this export has only the changed fields';

/**
 * Refuses an export that would change a file's encryption, erase its owner's fields, or replace a whole bundle with a
 * part of one. `--force` does not override this.
 */
export async function refuseOverwrite(
  invocation: Invocation,
  cluster: OpenedTarget | DeletedCluster,
  earlier: EarlierExport | undefined,
  exported: ExportedBundle,
): Promise<void> {
  if (earlier === undefined) return;
  const { path, contents } = earlier;
  const format = text(invocation.options, 'format') ?? 'original';
  const others = otherFields(contents, format === 'original' ? (await cluster.store.readBundle()).expose() : undefined);
  const change = (await earlier.isEncryptedLike(exported)) ? undefined : encryptionProblem(contents, exported);
  const shrinks = format === 'changed-fields' && others.length === 0 && !earlier.isPartial;
  if (others.length === 0 && change === undefined && !shrinks) return;
  // The name in a damaged file could be a part of a key.
  const names = [...new Set(others.map(([name = '']) => name))].filter((name) => /^[\w.-]{1,40}$/.test(name));
  const loss = `has fields that this export would erase${names.length > 0 ? ` (${someNames(names)})` : ''}`;
  const problems = [change, others.length > 0 && loss, shrinks && PARTIAL].filter(Boolean);
  // `--recipient` writes an age file, which keeps no field either.
  const isAge = typeof contents.encryption === 'object' && contents.encryption.tool === 'age';
  const takesRecipients = isAge && READERS[format] === undefined && others.length === 0 && !shrinks;
  const ways = `${takesRecipients ? 'Name all its recipients with --recipient, or choose' : 'Choose'} another file.`;
  // A pipe of any other format would lose the retired keys.
  const pipe = ['terraform-json', 'changed-fields'].includes(format)
    ? await pipeAdvice(earlier, exported, format, pipedExport(invocation, cluster, format))
    : [];
  throw new CliError(
    'refused',
    `${path} ${problems.join('. It also ')}`,
    [`${ways} Nothing was changed.`, ...pipe].join('\n'),
  );
}

function encryptionProblem(file: FileContents, { bytes }: ExportedBundle): string {
  const [before, after] = [stateOf(file), stateOf(contentsOf(bytes))];
  return `is ${before}, and this export is ${before === after ? 'for other recipients' : after}`;
}

function stateOf({ encryption }: FileContents): string {
  if (encryption === undefined) return 'plain text';
  return encryption === 'unknown' ? 'encrypted or binary' : `encrypted with ${encryption.tool}`;
}

function pipedExport(invocation: Invocation, cluster: OpenedTarget | DeletedCluster, format: string): string {
  const words = `cluster bundle-export --format ${format} --to -`;
  if (cluster.kind !== 'deleted') return commandFor(invocation, cluster, words);
  const given = ['kubeconfig', 'context'].flatMap((name) => {
    const value = text(invocation.options, name);
    return value === undefined ? [] : [`--${name}`, shellQuote(value)];
  });
  return ['ichor', words, ...given, '-n', cluster.store.namespace, '--cluster', cluster.store.name].join(' ');
}

/** The pipe that updates the file in place. Each leaves the file as it is if the export fails. */
async function pipeAdvice(
  earlier: EarlierExport,
  { bytes }: ExportedBundle,
  format: string,
  piped: string,
): Promise<string[]> {
  const { path, contents } = earlier;
  const { encryption, isJson, fields } = contents;
  const place = format === 'terraform-json' ? placeOfMachineSecrets(contents) : [];
  const naming = place === undefined ? ', with the name of its variable for NAME' : '';
  // A bundle nests the fields that `changed-fields` names with dots.
  const isNested = format === 'changed-fields' && fields.some(([name, inner]) => name === 'certs' && inner);
  const target = { file: shellQuote(path), place: place ?? ['NAME'], key: isNested ? '(.key | split("."))' : '[.key]' };
  if (typeof encryption === 'object' && encryption.tool === 'SOPS' && encryption.format !== 'binary') {
    const keys = contentsOf(bytes)
      .fields.filter((field) => /(key|secret|token)$/i.test(field.join('.')))
      .map((field) => [...target.place, ...(isNested ? field.join('.').split('.') : field)]);
    const gaps = gapsAmong(earlier.sopsRules(), keys);
    if (gaps === undefined)
      return [`To update this file, run this with sops 3.11 or later${naming}:`, `  ${piped} | ${intoSops(target)}`];
    return [
      `The file's SOPS rule (${gaps.rule}) would leave ${someNames(gaps.fields)} unencrypted. To update it, first encrypt it again by a rule without that setting, and then repeat this command.`,
    ];
  }
  if (!isJson) return ['To update this file, pipe the export to the tool that edits it:', `  ${piped} | TOOL`];
  const exposure = (await exposuresOf([path])).get(path);
  const draft = shellQuote(`${path}.new`);
  return [
    ...(exposure ? [exposureAdvice(exposure, 'it')] : []),
    `To update this file, run this${naming}:`,
    `  (umask 077 && ${piped} | ${intoJson(target)} > ${draft}) && mv ${draft} ${target.file}`,
  ];
}

interface Target {
  readonly file: string;
  /** Where the export goes as a whole. If this is empty, each of its fields goes to the path that `key` gives. */
  readonly place: readonly string[];
  /** A jq expression. */
  readonly key: string;
}

function intoSops({ file, place, key }: Target): string {
  const set = `sops set --value-stdin ${file}`;
  if (place.length > 0) return `${set} ${shellQuote(place.map((name) => JSON.stringify([name])).join(''))}`;
  // sops sets one field at a time. printf is built into the shell, so no key becomes the argument of a process.
  const lines = shellQuote(`to_entries[] | (${key} | map([.] | tojson) | add), (.value | tojson)`);
  return `jq -r ${lines} | while read -r field && read -r value; do printf %s "$value" | ${set} "$field" || break; done`;
}

function intoJson({ file, place, key }: Target): string {
  const filter =
    place.length > 0
      ? `setpath(${JSON.stringify(place)}; input)`
      : `reduce (input | to_entries[]) as $field (.; setpath($field | ${key}; $field.value))`;
  return `jq ${shellQuote(filter)} ${file} -`;
}
