import { fieldAt, isMapping, listAt, stringAt } from '../yaml/index.ts';
import { BundleError } from './error.ts';
import { parseStateJson, type StateSecrets } from './terraform.ts';

/** The key by which Pulumi marks a special value in a stack export, such as a secret. */
const SIGNATURE = '4dabf18193072939515e22adb298388d';

const MASK = '[secret]';

const RESOURCE_TYPE = 'talos:machine/secrets:Secrets';

/**
 * Every `machineSecrets` value in the JSON of `pulumi stack output` or `pulumi stack export`. In an export, only the
 * Talos provider's Secrets resources count, because copies elsewhere in the stack can be outdated.
 *
 * @throws {BundleError} `redacted` if the values were printed without `--show-secrets`
 */
export function secretsInStack(stack: unknown, path: string): StateSecrets[] {
  const resources = listAt(stack, 'deployment', 'resources').filter(
    (resource) => stringAt(resource, 'type') === RESOURCE_TYPE && fieldAt(resource, 'delete') !== true,
  );
  if (resources.length === 0) return copiesIn(stack).map((value) => ({ value: revealed(value, path) }));
  return resources.map((resource) => ({
    resource: stringAt(resource, 'urn')?.split('::').at(-1) ?? 'machineSecrets',
    value: revealed(fieldAt(resource, 'outputs', 'machineSecrets'), path),
  }));
}

/** Whether a text is a stack output in which Pulumi has masked all of `machineSecrets`. */
export function isMaskedOutput(text: string): boolean {
  return text.includes(MASK) && !text.includes('trustdinfo') && !/\b(machine|kind)["']?:/.test(text);
}

/** How to print a stack's secrets. */
export const SHOW_SECRETS = 'Pulumi has hidden its secrets. Run the pulumi command again with --show-secrets';

function copiesIn(value: unknown): unknown[] {
  if (isMapping(fieldAt(value, 'certs', 'k8sAggregator'))) return [value];
  return isMapping(value) || Array.isArray(value) ? Object.values(value).flatMap(copiesIn) : [];
}

function revealed(value: unknown, path: string): unknown {
  if (value === MASK) throw new BundleError('redacted', { path }, SHOW_SECRETS);
  if (!isMapping(value)) return value;
  if (!(SIGNATURE in value))
    return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, revealed(child, path)]));
  const plaintext = stringAt(value, 'plaintext');
  if (plaintext === undefined) throw new BundleError('redacted', { path }, SHOW_SECRETS);
  // The plaintext is JSON of any type. Wrap it in an object to parse it with the size limits of a Terraform state.
  return revealed(fieldAt(parseStateJson(`{"value":${plaintext}}`, path), 'value'), path);
}
