import { stringify } from 'yaml';
import { fieldAt, isMapping, parseDocuments, plainValue, stringAt, YamlError } from '../yaml/index.ts';

/** One machine config in the output of `talosctl get machineconfig`. */
export interface SavedConfig {
  readonly node: string | undefined;
  readonly config: string;
}

const TYPE = 'MachineConfigs.config.talos.dev';

/**
 * Extracts the configs from the output of `talosctl get machineconfig`. A `persistent` config may be only staged, so it
 * is used only if the output has no active one.
 */
export function savedConfigs(documents: readonly unknown[]): SavedConfig[] {
  const resources = documents.filter((document) => stringAt(document, 'metadata', 'type') === TYPE);
  const active = resources.filter((resource) => stringAt(resource, 'metadata', 'id') === 'v1alpha1');
  return (active.length > 0 ? active : resources).map((resource) => {
    const spec = fieldAt(resource, 'spec');
    // Older versions of talosctl print the config as a mapping.
    const config = isMapping(spec) ? stringify(spec) : unwrapped(stringAt(resource, 'spec') ?? '');
    return { node: stringAt(resource, 'node') || undefined, config };
  });
}

/** Undoes the extra YAML string encoding that talosctl 1.11 and older apply to the config of a newer Talos. */
function unwrapped(spec: string): string {
  if (!/^[|>"']/.test(spec)) return spec;
  try {
    const [text, ...others] = parseDocuments(spec, 'failsafe').map(plainValue);
    return typeof text === 'string' && others.length === 0 ? text : spec;
  } catch (error) {
    // Return invalid YAML unchanged, so that the config reader reports the syntax error with its location.
    if (error instanceof YamlError) return spec;
    throw error;
  }
}

/** With `-o json`, talosctl prints one object after another. This separates them as YAML documents. */
export function separateObjects(text: string): string {
  return /^\s*\{/.test(text) ? text.replaceAll(/^\}\s*\{/gm, '}\n---\n{') : text;
}
