import { fieldAt, isMapping, listAt, overLimit, stringAt, withoutBom } from '../yaml/index.ts';
import { BundleError } from './error.ts';

/** Limits on a Terraform or OpenTofu state, which repeats the machine config of every node. */
export const STATE_LIMITS = { bytes: 32 * 1024 * 1024, depth: 64, values: 500_000 } as const;

/** One `machine_secrets` value in a state or in the output of `terraform output -json`. */
export interface StateSecrets {
  readonly value: unknown;
  /** The address of the `talos_machine_secrets` resource; absent for a copy in a data source or an output. */
  readonly resource?: string;
  /** Whether another resource in the state manages a cluster with these secrets. */
  readonly isInUse?: boolean;
}

/** Parses a JSON object within {@link STATE_LIMITS}; `undefined` if the text is not JSON. */
export function parseStateJson(text: string, path: string): unknown {
  if (!/^\s*\{/.test(text)) return undefined;
  const problem = exceededLimit(text);
  if (problem !== undefined) throw new BundleError('malformed', { path }, problem);
  try {
    return JSON.parse(withoutBom(text));
  } catch {
    // Text that is not JSON may be flow-style YAML. If it is neither, the YAML parser reports the faulty line without
    // quoting it.
    return undefined;
  }
}

/**
 * Finds the `machine_secrets` of each `talos_machine_secrets` resource in a Terraform state. Without such a resource,
 * it returns the copies in outputs and data sources.
 */
export function secretsInState(state: unknown): StateSecrets[] {
  const clientCas = listAt(state, 'resources')
    .filter(
      (resource) => stringAt(resource, 'mode') === 'managed' && stringAt(resource, 'type') !== 'talos_machine_secrets',
    )
    .flatMap((resource) => listAt(resource, 'instances'))
    .flatMap((instance) => stringAt(instance, 'attributes', 'client_configuration', 'ca_certificate') ?? []);
  const managed = listAt(state, 'resources')
    .filter((resource) => stringAt(resource, 'type') === 'talos_machine_secrets')
    .flatMap((resource) =>
      listAt(resource, 'instances')
        .filter((instance) => fieldAt(instance, 'deposed') === undefined)
        .map((instance) => ({
          value: fieldAt(instance, 'attributes', 'machine_secrets'),
          resource: addressOf(resource, instance),
          isInUse: clientCas.includes(stringAt(instance, 'attributes', 'machine_secrets', 'certs', 'os', 'cert') ?? ''),
        })),
    )
    .filter(({ value }) => isMachineSecrets(value));
  // Copies in outputs and data sources can be outdated, so use them only if this state lacks the resource itself.
  return managed.length > 0 ? managed : copiesIn(state, []);
}

function addressOf(resource: unknown, instance: unknown): string {
  const index = fieldAt(instance, 'index_key');
  const names = ['module', 'type', 'name'].flatMap((part) => stringAt(resource, part) ?? []);
  return `${names.join('.')}${index === undefined ? '' : `[${JSON.stringify(index)}]`}`;
}

function copiesIn(value: unknown, found: StateSecrets[]): StateSecrets[] {
  if (isMachineSecrets(value)) found.push({ value });
  else if (isMapping(value) || Array.isArray(value)) for (const child of Object.values(value)) copiesIn(child, found);
  return found;
}

function isMachineSecrets(value: unknown): boolean {
  return stringAt(value, 'certs', 'k8s_aggregator', 'cert') !== undefined;
}

function exceededLimit(text: string): string | undefined {
  if (text.length > STATE_LIMITS.bytes) return overLimit(STATE_LIMITS.bytes / 2 ** 20, 'MiB');
  let depth = 0;
  let values = 0;
  for (let at = 0; at < text.length && depth <= STATE_LIMITS.depth; at += 1) {
    switch (text[at]) {
      case '"':
        at = endOfString(text, at);
        break;
      case '{':
      case '[':
        depth += 1;
        values += 1;
        break;
      case '}':
      case ']':
        depth -= 1;
        break;
      case ',':
        values += 1;
    }
  }
  if (depth > STATE_LIMITS.depth) return overLimit(STATE_LIMITS.depth, 'levels of nesting');
  return values > STATE_LIMITS.values ? overLimit(STATE_LIMITS.values, 'keys and list items') : undefined;
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at;
}
