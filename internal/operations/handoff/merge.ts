import { realpath } from 'node:fs/promises';
import { delimiter, isAbsolute, join, resolve } from 'node:path';
import { defaultTalosconfigPath } from '../../../pkg/talos/index.ts';
import { guardAll, keyGuard } from '../../store/directory/tracked-keys.ts';
import { OperationError } from '../error.ts';
import { adminsOf, clustersTrusting, readEntries } from './kubeconfig-entries.ts';
import { updateExistingEntries, updateKubeconfig, withCurrentContext } from './kubeconfig-text.ts';
import { kubeContexts, outdatedContexts, talosContexts } from './outdated-contexts.ts';
import { backUpUserFile, readPrivateFile, updateUserFile } from './private-file.ts';
import { adminContextOf, contextsOf, updateTalosconfig, withSelectedContext } from './talosconfig-text.ts';

/** The cluster's credentials as text. */
export interface MergeSource {
  readonly talosconfig: string;
  readonly kubeconfig: string;
}

/** One file that was written, with the context that is selected in it. */
export interface MergedFile {
  readonly path: string;
  readonly context: string;
  /** The file's current context before the merge. `undefined` if it had none, or if the merge did not change it. */
  readonly before: string | undefined;
  /** The contexts that the merge left with certificates of a replaced CA. Absent if there are none. */
  readonly outdated?: readonly string[];
}

interface Merged {
  readonly file: MergedFile;
  readonly text: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Puts a cluster's credentials into the files that talosctl and kubectl use, and selects them there. Honours
 * `TALOSCONFIG`, `TALOS_HOME` and `KUBECONFIG`, and follows symbolic links. Every file is read and checked before the
 * first is written, and each changed file gets a backup. No file that git tracks gets a plain key.
 *
 * @param knownCas fingerprints of the CAs that this cluster has or had
 */
export async function mergeIntoHome(
  home: string,
  source: MergeSource,
  knownCas: readonly string[],
  env: Variables = {},
): Promise<MergedFile[]> {
  const merged = await planMerge(home, source, knownCas, env);
  for (const { file, text } of merged) {
    if (text === (await readPrivateFile(file.path))) continue;
    await backUpUserFile(file.path);
    await updateUserFile(file.path, text, keyGuard());
  }
  return merged.map(({ file }) => file);
}

/** The new text of each file. Throws what {@link mergeIntoHome} would refuse, and writes nothing. */
export async function planMerge(
  home: string,
  source: MergeSource,
  knownCas: readonly string[],
  env: Variables,
): Promise<Merged[]> {
  if (!isAbsolute(home) && !(env.TALOSCONFIG && listedKubeconfigs(env).length > 0)) {
    throw new OperationError(
      'directory',
      'the home directory is not known; nothing was merged',
      'Set HOME to its path.',
    );
  }
  const [talosconfig, ...kubeconfigs] = await mergeTargets(home, env);
  const merged = [
    await mergeTalos(talosconfig, source.talosconfig, knownCas),
    ...(await mergeKube(kubeconfigs, source.kubeconfig, knownCas)),
  ];
  await guardAll(merged.map(({ file, text }) => [file.path, Buffer.from(text)]));
  return merged;
}

/** The talosconfig that talosctl uses, and then the kubeconfigs that kubectl uses. */
export async function mergeTargets(home: string, env: Variables): Promise<[string, ...string[]]> {
  const listed = listedKubeconfigs(env);
  const kubeconfigs = await Promise.all((listed.length > 0 ? listed : [join(home, '.kube', 'config')]).map(targetOf));
  return [await targetOf(defaultTalosconfigPath(env, home)), ...new Set(kubeconfigs)];
}

function listedKubeconfigs(env: Variables): string[] {
  return (env.KUBECONFIG ?? '').split(delimiter).filter((path) => path !== '');
}

/** Resolves symlinks, because users often symlink their talosconfig and kubeconfig. */
async function targetOf(path: string): Promise<string> {
  return realpath(path).catch(() => resolve(path));
}

async function mergeTalos(path: string, added: string, knownCas: readonly string[]): Promise<Merged> {
  const fresh = adminContextOf({ text: added, path: 'the new talosconfig', knownCas });
  if (fresh?.credentials === undefined) throw nothingToMerge('talosconfig');
  const into = { text: await readPrivateFile(path), path, knownCas };
  refuseRehearsal(fresh.endpoints[0], adminContextOf(into)?.endpoints ?? [], path);
  const { text, context } = updateTalosconfig(into, fresh);
  const read = (each: string | undefined) => talosContexts(contextsOf({ ...into, text: each }));
  const contexts = { before: read(into.text), after: read(text), source: read(added) };
  const outdated = outdatedContexts(contexts, fresh.credentials.certificate, knownCas);
  return {
    file: withOutdated(fileOf(path, context, contextsOf(into).context), outdated),
    text: withSelectedContext(text, context),
  };
}

/**
 * Merges the new credentials into the `KUBECONFIG` files. As in kubectl, an entry changes in the file that defines it,
 * and a new one goes into the first file that exists.
 */
async function mergeKube(paths: readonly string[], added: string, knownCas: readonly string[]): Promise<Merged[]> {
  const source = readEntries(added, 'the new kubeconfig');
  const [fresh] = adminsOf(source, knownCas);
  const files = await Promise.all(
    paths.map(async (path) => {
      const text = await readPrivateFile(path);
      return { path, text, entries: readEntries(text, path) };
    }),
  );
  const ours = files.filter(({ entries }) => clustersTrusting(entries, knownCas).length > 0);
  const target =
    ours.find(({ entries }) => adminsOf(entries, knownCas).length > 0) ??
    ours[0] ??
    files.find(({ text }) => text !== undefined) ??
    files[0];
  if (fresh === undefined || target === undefined) throw nothingToMerge('kubeconfig');
  for (const { entries, path } of ours) {
    const servers = clustersTrusting(entries, knownCas).map(({ fields }) => fields.server);
    refuseRehearsal(fresh.cluster.fields.server, servers, path);
  }
  const { text, context } = updateKubeconfig(
    { ...target, knownCas, siblings: files.map((each) => each.entries) },
    fresh,
  );
  // The first file that sets current-context wins.
  const selecting = files.find((each) => each === target || each.entries.current !== '') ?? target;
  const merged = [...new Set([target, selecting, ...ours])].map((each): Merged => {
    const updated = each === target ? text : updateExistingEntries({ ...each, knownCas }, fresh);
    if (each !== target && each !== selecting) return { file: fileOf(each.path, context, ''), text: updated };
    return { file: fileOf(each.path, context, each.entries.current), text: withCurrentContext(updated, context) };
  });
  const written = files.map(({ path, text }) => ({
    path,
    entries: readEntries(merged.find(({ file }) => file.path === path)?.text ?? text, path),
  }));
  const contexts = {
    before: await kubeContexts(files),
    after: await kubeContexts(written),
    source: await kubeContexts([{ path: target.path, entries: source }]),
  };
  // kubectl shows the files as one, so the first result names the outdated contexts of all.
  const outdated = outdatedContexts(contexts, fresh.certificate, knownCas);
  return merged.map((each, index) => (index === 0 ? { ...each, file: withOutdated(each.file, outdated) } : each));
}

function withOutdated(file: MergedFile, outdated: readonly string[]): MergedFile {
  return outdated.length === 0 ? file : { ...file, outdated };
}

/**
 * Refuses to replace a real cluster's credentials with a lab's. A lab made with `--from` starts with the real cluster's
 * CAs, so only its addresses tell the two apart.
 */
function refuseRehearsal(source: unknown, replaced: readonly unknown[], path: string): void {
  const isLab = (address: unknown): boolean => /^(https:\/\/)?127\.77\./.test(String(address));
  if (!isLab(source) || replaced.every(isLab)) return;
  const problem = `this lab's credentials would replace the real cluster's in ${path}; nothing was merged`;
  throw new OperationError('refused', problem, 'Use ichor lab shell instead.');
}

function nothingToMerge(name: string): OperationError {
  return new OperationError('directory', `the ${name} has no admin credentials for this cluster; nothing was merged`);
}

function fileOf(path: string, context: string, before: string): MergedFile {
  return { path, context, before: before === '' || before === context ? undefined : before };
}
