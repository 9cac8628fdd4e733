import { parse } from '@marcbachmann/cel-js';
import { Ajv, type ErrorObject } from 'ajv';
import { objectSchemaOf, type Schema } from '../../../api/generate/crd.ts';
import { Time } from '../../../api/v1alpha1/resources/common.ts';
import type { ResourceDefinition, ValidationRule } from '../../../api/v1alpha1/resources/index.ts';
import { fieldOf, isFields } from '../../simulator/kube/fields.ts';

/** Why a field is invalid. */
export interface Problem {
  readonly field: string;
  readonly why: string;
}

/** Checks objects against the OpenAPI schema and the CEL rules of one generated CRD. */
export interface Validator {
  readonly schema: Schema;
  /** The first problem of a normalized object. `before` is the stored object, on an update. */
  problemIn(object: unknown, before: unknown): Problem | undefined;
}

/** The fields of Kubernetes' ObjectMeta, which a CRD does not list. */
const METADATA: Schema = {
  type: 'object',
  properties: {
    ...Object.fromEntries(
      [
        'name',
        'generateName',
        'namespace',
        'selfLink',
        'uid',
        'resourceVersion',
        'creationTimestamp',
        'deletionTimestamp',
      ].map((name) => [name, { type: 'string' }]),
    ),
    generation: { type: 'integer' },
    deletionGracePeriodSeconds: { type: 'integer' },
    labels: { type: 'object', additionalProperties: { type: 'string' } },
    annotations: { type: 'object', additionalProperties: { type: 'string' } },
    finalizers: { type: 'array', items: { type: 'string' } },
    ownerReferences: { type: 'array' },
    managedFields: { type: 'array' },
  },
};

const validators = new Map<ResourceDefinition, Validator>();

/** The validator of a resource, compiled on first use. */
export function validatorOf(definition: ResourceDefinition): Validator {
  return validators.getOrInsertComputed(definition, () => compile(objectSchemaOf(definition)));
}

function compile({ properties = {}, ...generated }: Schema): Validator {
  const metadata = { ...METADATA, properties: { ...METADATA.properties, ...properties.metadata?.properties } };
  const schema = { ...generated, properties: { ...properties, metadata } };
  const formats = { 'date-time': (text: string) => Time.safeParse(text).success };
  const matches = new Ajv({ strict: false, verbose: true, formats }).compile(asJsonSchema(schema));
  const rules = ((properties.spec?.['x-kubernetes-validations'] ?? []) as ValidationRule[]).map((each) => ({
    ...each,
    holds: parse(each.rule),
  }));
  return {
    schema,
    problemIn(object, before) {
      const error = matches(object) ? undefined : matches.errors?.[0];
      if (error !== undefined) return problemOf(error);
      const [self, oldSelf] = [fieldOf(object, 'spec'), fieldOf(before, 'spec')];
      // As in Kubernetes, a rule that mentions oldSelf applies only to updates.
      const broken = rules
        .filter(({ rule }) => before !== undefined || !rule.includes('oldSelf'))
        .find(({ holds }) => holds({ self, oldSelf }) !== true);
      return broken && { field: `spec${broken.fieldPath ?? ''}`, why: `Invalid value: ${broken.message}` };
    },
  };
}

/** Rewrites the keywords that Kubernetes spells differently from JSON Schema. */
function asJsonSchema(schema: Schema): object {
  return JSON.parse(JSON.stringify(schema), (_key, value: unknown) => {
    if (!isFields(value)) return value;
    return {
      ...value,
      ...(value.exclusiveMinimum === true && { exclusiveMinimum: value.minimum }),
      ...(value['x-kubernetes-list-type'] === 'set' && { uniqueItems: true }),
    };
  });
}

function problemOf({ instancePath, keyword, params, message, data }: ErrorObject): Problem {
  const pointer = keyword === 'required' ? `${instancePath}/${params.missingProperty}` : instancePath;
  const field = pointer
    .replaceAll(/\/(\d+)\b/g, '[$1]')
    .replaceAll('/', '.')
    .slice(1);
  if (keyword === 'required') return { field, why: 'Required value' };
  if (keyword !== 'enum') return { field, why: `Invalid value: ${JSON.stringify(data)}: ${message}` };
  const allowed = (params.allowedValues as unknown[]).map((each) => JSON.stringify(each)).join(', ');
  return { field, why: `Unsupported value: ${JSON.stringify(data)}: supported values: ${allowed}` };
}

/** Copies an object with the schema's defaults, and without nulls or unknown fields. Lists the paths of the latter. */
export function normalize<T>(root: Schema, object: T): { readonly object: T; readonly unknown: readonly string[] } {
  const unknown: string[] = [];

  function visit({ properties, additionalProperties, items }: Schema, value: unknown, path: string): unknown {
    if (items && Array.isArray(value)) return value.map((item, index) => visit(items, item, `${path}[${index}]`));
    if (!isFields(value) || !(properties || additionalProperties)) return value;
    const known = new Map(Object.entries(properties ?? {}));
    const fields = [...new Set([...Object.keys(value), ...known.keys()])].flatMap((name) => {
      const schema = known.get(name) ?? additionalProperties;
      if (typeof schema !== 'object') {
        unknown.push(`${path}.${name}`.slice(1));
        return [];
      }
      const field = value[name] ?? schema.default;
      return field === undefined ? [] : [[name, visit(schema, field, `${path}.${name}`)]];
    });
    return Object.fromEntries(fields);
  }

  return { object: visit(root, object, '') as T, unknown };
}
