import { API_VERSION } from '../v1alpha1/index.ts';
import type { ResourceDefinition } from '../v1alpha1/resources/index.ts';
import { type Schema, schemaOf } from './crd.ts';

/** The API reference, in Markdown. */
export function referenceOf(definitions: readonly ResourceDefinition[]): string {
  return [
    '# API reference',
    '',
    `All resources are namespaced and belong to \`${API_VERSION}\`. \`kubectl get ichor\` lists them.`,
    '`kubectl explain KIND.status --recursive` also describes the fields in which the controller tracks its progress.',
    'The [reason codes](reasons.md) have their own page.',
    '',
    ...definitions.flatMap(sectionOf),
  ].join('\n');
}

function sectionOf(definition: ResourceDefinition): string[] {
  return [
    `## ${definition.kind}`,
    '',
    `${definition.description} Short name: ${definition.shortNames.map(code).join(', ')}.`,
    '',
    '| Field | Type | Description |',
    '|---|---|---|',
    ...(['spec', 'status'] as const).flatMap((part) => rowsOf(definition, schemaOf(definition, part), part)),
    '',
  ];
}

/** The engine's own records in the status of an operation. `kubectl explain` describes their fields. */
const BOOKKEEPING = ['status.caRotation', 'status.joinRotation'];

function rowsOf(definition: ResourceDefinition, parent: Schema, prefix: string): string[] {
  if (parent.items) return rowsOf(definition, parent.items, `${prefix}[]`);
  const isSpec = prefix.startsWith('spec');
  return Object.entries(parent.properties ?? {}).flatMap(([name, field]) => {
    if (!isSpec && field.description === undefined) return [];
    const path = `${prefix}.${name}`;
    const notes = [
      field.description,
      isSpec && parent.required?.includes(name) && 'Required.',
      definition.immutable?.some((each) => `spec.${each}` === path) && 'Immutable.',
      field.default !== undefined && `Default: ${code(field.default)}.`,
    ];
    return [
      `| ${code(path)} | ${typeOf(field)} | ${notes.filter(Boolean).join(' ')} |`,
      ...(BOOKKEEPING.includes(path) ? [] : rowsOf(definition, field, path)),
    ];
  });
}

function typeOf(field: Schema): string {
  if (field.items) return `list of ${typeOf(field.items)}`;
  return field.enum?.map(code).join(', ') ?? (field.format === 'date-time' ? 'time' : `${field.type}`);
}

function code(value: unknown): string {
  return `\`${typeof value === 'string' ? value : JSON.stringify(value)}\``;
}
