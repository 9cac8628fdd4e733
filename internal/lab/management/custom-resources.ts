import { isDeepStrictEqual } from 'node:util';
import { JSONPath } from 'jsonpath-plus';
import { objectSchemaOf, publishedName } from '../../../api/generate/crd.ts';
import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import type { PrinterColumn } from '../../../api/v1alpha1/resources/common.ts';
import { DEFINITIONS, type ResourceDefinition } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeObject } from '../../../pkg/kube/index.ts';
import { AGE_COLUMN, ageOf, NAME_COLUMN } from '../../simulator/kube/columns.ts';
import { type Column, failure, type ResourceType } from '../../simulator/kube/index.ts';
import { type Admitted, type Attempt, invalid } from '../../simulator/kube/resource.ts';
import { type Collection, createCollection } from './collection.ts';
import { normalize, type Validator, validatorOf } from './validation.ts';

type CustomObject = KubeObject & { readonly spec?: unknown; readonly status?: unknown };

const [group = '', version = ''] = API_VERSION.split('/');

/** Serves a custom resource as its generated CRD describes it. */
export function customResource(definition: ResourceDefinition): Collection {
  const { kind, plural, shortNames, selectableFields = [], columns } = definition;
  const collection = createCollection({
    ...{ group, version, kind, plural, shortNames },
    singular: kind.toLowerCase(),
    namespaced: true,
    fields: selectableFields.map((path) => path.slice(1)),
    columns: [NAME_COLUMN, ...columns.map(columnOf), AGE_COLUMN],
  });
  return {
    ...collection,
    isCustom: true,
    categories: ['ichor'],
    prepare: (object, attempt) => prepare(collection, validatorOf(definition), object, attempt),
  };
}

/** The schemas that `kubectl explain` and the controller's check of its CRDs read. */
export function publishedSchemas(): object {
  return Object.fromEntries(
    DEFINITIONS.map((definition) => {
      const { kind } = definition;
      const schema = { ...objectSchemaOf(definition), 'x-kubernetes-group-version-kind': [{ group, version, kind }] };
      return [publishedName(kind), schema];
    }),
  );
}

function prepare(type: ResourceType, validator: Validator, sent: CustomObject, attempt: Attempt): Admitted {
  const { request, subresource } = attempt;
  const before: CustomObject | undefined = attempt.before;
  if (request.contentType === 'application/strategic-merge-patch+json')
    return { refusal: failure(415, 'UnsupportedMediaType', 'a custom resource takes no strategic merge patch') };
  const unknown = normalize(validator.schema, sent).unknown.map((path) => `unknown field "${path}"`);
  if (unknown.length > 0 && request.query.fieldValidation === 'Strict') {
    const why = `strict decoding error: ${unknown.join(', ')}`;
    const message = `${type.kind} in version "${version}" cannot be handled as a ${type.kind}: ${why}`;
    return { refusal: failure(400, 'BadRequest', message) };
  }
  if (request.query.fieldValidation !== 'Ignore') for (const text of unknown) request.warn?.(text);
  const wanted = before && subresource ? { ...before, status: sent.status } : { ...sent, status: before?.status };
  const { object } = normalize(validator.schema, wanted);
  const problem = validator.problemIn(object, before);
  if (problem !== undefined) return { refusal: invalid(type, sent.metadata.name, problem.field, problem.why) };
  const generation = (before?.metadata.generation ?? 0) + Number(!isDeepStrictEqual(object.spec, before?.spec));
  return { object: { ...object, metadata: { ...object.metadata, generation } } };
}

function columnOf({ name, type, jsonPath, priority }: PrinterColumn): Column {
  return {
    name,
    type: 'string',
    wide: priority !== undefined,
    value(json, now) {
      const [found] = JSONPath({ path: `$${jsonPath}`, json }) as unknown[];
      if (found === undefined) return '';
      const text = typeof found === 'string' ? found : JSON.stringify(found);
      return type === 'date' ? ageOf(text, now) : text;
    },
  };
}
