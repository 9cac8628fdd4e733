import { z } from 'zod';
import { API_VERSION } from '../v1alpha1/index.ts';
import type { ResourceDefinition, ValidationRule } from '../v1alpha1/resources/index.ts';

/** A structural OpenAPI schema, as Kubernetes requires it. */
export interface Schema {
  type?: string;
  description?: string;
  properties?: Record<string, Schema>;
  required?: string[];
  items?: Schema;
  additionalProperties?: Schema | boolean;
  enum?: unknown[];
  [keyword: string]: unknown;
}

/** The schema of a resource's spec or status. */
export function schemaOf(definition: ResourceDefinition, part: 'spec' | 'status'): Schema {
  const schema = z.toJSONSchema(definition[part], { target: 'openapi-3.0', io: 'input' });
  const descriptions = {
    spec: `The desired state of the ${definition.kind}.`,
    status: 'What the controller last observed.',
  };
  return structural(schema as Schema, part, { ...descriptions, ...definition.descriptions });
}

function structural(source: Schema, path: string, descriptions: Readonly<Record<string, string>>): Schema {
  const { properties, items, additionalProperties, propertyNames: _names, ...rest } = source;
  const description = source.description ?? descriptions[path];
  const schema: Schema = { ...(description !== undefined && { description }), ...rest };
  if (schema.type === undefined) throw new Error(`${path}: a CRD field needs exactly one type`);
  if (schema.format === 'date-time') delete schema.pattern;
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
  if (schema.minimum === Number.MIN_SAFE_INTEGER) delete schema.minimum;
  if (items) schema.items = structural(items, `${path}[]`, descriptions);
  if (properties) {
    const fields = Object.entries(properties).map(([name, field]) => [
      name,
      structural(field, `${path}.${name}`, descriptions),
    ]);
    schema.properties = Object.fromEntries(fields);
  } else if (typeof additionalProperties === 'object') {
    schema.additionalProperties = structural(additionalProperties, `${path}.*`, descriptions);
  }
  return schema;
}

/**
 * The rule that makes a field immutable. It is set on the spec, because a rule on the field itself would not run when
 * the field is added or removed.
 */
function immutable(path: string): ValidationRule {
  const parts = path.split('.');
  // Test each level of the path with has(). CEL's optional syntax is shorter, but the API server cannot bound its cost.
  const has = (root: string): string =>
    parts.map((_, index) => `has(${root}.${parts.slice(0, index + 1).join('.')})`).join(' && ');
  const rule = `${has('self')} ? ${has('oldSelf')} && self.${path} == oldSelf.${path} : !(${has('oldSelf')})`;
  return { rule, message: 'is immutable', fieldPath: `.${path}` };
}

/** The schema of a whole object, with its defaults and CEL rules. */
export function objectSchemaOf(definition: ResourceDefinition): Schema {
  const { description, maxNameLength } = definition;
  const rules = [...(definition.immutable ?? []).map(immutable), ...(definition.rules ?? [])];
  const name = { type: 'string', maxLength: maxNameLength, pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$' };
  const properties = {
    apiVersion: { type: 'string' },
    kind: { type: 'string' },
    metadata: { type: 'object', ...(maxNameLength !== undefined && { properties: { name } }) },
    spec: { ...schemaOf(definition, 'spec'), ...(rules.length > 0 && { 'x-kubernetes-validations': rules }) },
    status: { ...schemaOf(definition, 'status'), default: definition.initialStatus },
  };
  return { type: 'object', description, required: ['spec'], properties };
}

/** The CustomResourceDefinition of a resource. */
export function crdOf(definition: ResourceDefinition): object {
  const { kind, plural, shortNames, selectableFields } = definition;
  const [group, version] = API_VERSION.split('/');
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, listKind: `${kind}List`, plural, singular: kind.toLowerCase(), shortNames, categories: ['ichor'] },
      versions: [
        {
          name: version,
          served: true,
          storage: true,
          subresources: { status: {} },
          additionalPrinterColumns: [
            ...definition.columns,
            { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
          ],
          selectableFields: selectableFields?.map((jsonPath) => ({ jsonPath })),
          schema: { openAPIV3Schema: objectSchemaOf(definition) },
        },
      ],
    },
  };
}

/** The name of a kind's schema in an API server's OpenAPI document. */
export function publishedName(kind: string): string {
  const [group = '', version] = API_VERSION.split('/');
  return [...group.split('.').reverse(), version, kind].join('.');
}
