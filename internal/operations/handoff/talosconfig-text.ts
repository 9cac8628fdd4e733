import {
  contextTrusting,
  isAdminContext,
  parseTalosconfig,
  type TalosContext,
  type Talosconfig,
  writeTalosconfig,
} from '../../../pkg/talos/index.ts';
import { editYaml, fieldAt, parseYaml } from '../../../pkg/yaml/index.ts';
import { firstSuffix } from './suffix.ts';

/** A user's talosconfig. */
export interface TalosconfigFile {
  readonly text: string | undefined;
  readonly path: string;
  /** Fingerprints of the CAs that identify this cluster's contexts. */
  readonly knownCas: readonly string[];
}

/** A context and its name. */
export interface NamedContext extends TalosContext {
  readonly name: string;
}

/** Parses the file. A missing or empty one has no contexts. */
export function contextsOf({ text, path }: TalosconfigFile): Talosconfig {
  return text?.trim() ? parseTalosconfig(text, path) : { context: '', contexts: {} };
}

/** This cluster's administrator context, whichever context is selected. */
export function adminContextOf(file: TalosconfigFile): NamedContext | undefined {
  const config = contextsOf(file);
  const name = contextTrusting(config, file.knownCas) ?? '';
  const context = config.contexts[name];
  return context !== undefined && isAdminContext(context) ? { ...context, name } : undefined;
}

/**
 * Puts new credentials into a user's talosconfig. Only `ca`, `crt` and `key` of this cluster's administrator contexts
 * change. If there is none, `fresh` is added under a free name and selected: a context with an unknown CA may hold the
 * only key to another cluster.
 *
 * @returns the new text, and the administrator's context in it
 */
export function updateTalosconfig(file: TalosconfigFile, fresh: NamedContext): { text: string; context: string } {
  const alone = writeTalosconfig({ context: fresh.name, contexts: { [fresh.name]: fresh } });
  if (!file.text?.trim()) return { text: alone, context: fresh.name };
  const written = fieldAt(parseYaml(alone), 'contexts', fresh.name);
  const { contexts } = contextsOf(file);
  const admin = adminContextOf(file);
  if (admin === undefined) {
    const context = fresh.name + firstSuffix((suffix) => !Object.hasOwn(contexts, fresh.name + suffix));
    const added = editYaml(file.text, [{ path: ['contexts', context], value: written }]);
    return { text: withSelectedContext(added, context), context };
  }
  const edits = Object.entries(contexts)
    .filter(([, each]) => isAdminContext(each) && each.trust.some((ca) => file.knownCas.includes(ca.fingerprint)))
    .flatMap(([name]) =>
      ['ca', 'crt', 'key'].map((field) => ({ path: ['contexts', name, field], value: fieldAt(written, field) })),
    );
  return { text: editYaml(file.text, edits), context: admin.name };
}

/** The talosconfig with another context selected. */
export function withSelectedContext(text: string, context: string): string {
  return editYaml(text, [{ path: ['context'], value: context }]);
}
