import { publishedName, type Schema, schemaOf } from '../../../api/generate/crd.ts';
import { DEFINITIONS } from '../../../api/v1alpha1/resources/index.ts';

/** The OpenAPI v3 document that an API server publishes for one group and version. */
export interface PublishedSchemas {
  readonly components?: { readonly schemas?: Readonly<Record<string, Schema>> };
}

/** What the installed CRDs would reject or drop. */
export interface CrdGaps {
  readonly kinds: readonly string[];
  /** Paths such as `TalosCluster.status.findings`. */
  readonly fields: readonly string[];
}

const UPPER_LIMITS = ['maximum', 'maxLength', 'maxItems'];

/** Compares the installed CRDs with this release's schemas. The CRDs of a later release may have more. */
export function crdGaps({ components }: PublishedSchemas): CrdGaps {
  const installed = (kind: string): Schema | undefined => components?.schemas?.[publishedName(kind)];
  return {
    kinds: DEFINITIONS.map(({ kind }) => kind).filter((kind) => installed(kind) === undefined),
    fields: DEFINITIONS.flatMap((definition) => {
      const { properties } = installed(definition.kind) ?? {};
      if (properties === undefined) return [];
      return (['spec', 'status'] as const).flatMap((part) =>
        gapsIn(schemaOf(definition, part), properties[part], `${definition.kind}.${part}`),
      );
    }),
  };
}

function gapsIn(wanted: Schema, installed: Schema | boolean | undefined, path: string): string[] {
  if (typeof installed !== 'object' || isStricter(installed, wanted)) return [path];
  const { properties = {}, items, additionalProperties: values } = wanted;
  return [
    ...Object.entries(properties).flatMap(([name, field]) =>
      gapsIn(field, installed.properties?.[name], `${path}.${name}`),
    ),
    ...(items ? gapsIn(items, installed.items, path) : []),
    ...(typeof values === 'object' ? gapsIn(values, installed.additionalProperties, path) : []),
  ];
}

function isStricter(installed: Schema, wanted: Schema): boolean {
  const { type, enum: allowed, required = [] } = installed;
  return (
    type !== wanted.type ||
    (allowed !== undefined && !wanted.enum?.every((value) => allowed.includes(value))) ||
    required.some((name) => !wanted.required?.includes(name)) ||
    UPPER_LIMITS.some((limit) => Number(installed[limit]) < Number(wanted[limit] ?? Number.POSITIVE_INFINITY))
  );
}
