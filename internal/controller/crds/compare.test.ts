import { expect, it } from 'vitest';
import { crdOf } from '../../../api/generate/crd.ts';
import { DEFINITIONS } from '../../../api/v1alpha1/resources/index.ts';
import { crdGaps } from './compare.ts';

const PREFIX = 'dev.maesh.ichor.v1alpha1';

/** What `crdGaps` reports as missing after `change` has edited the status schema of the TalosCluster CRD. */
function gapsAfter(change) {
  const schemas = Object.fromEntries(
    DEFINITIONS.map((each) => [`${PREFIX}.${each.kind}`, crdOf(each).spec.versions[0].schema.openAPIV3Schema]),
  );
  change(schemas[`${PREFIX}.TalosCluster`].properties.status, schemas);
  return crdGaps({ components: { schemas } });
}

it('accepts installed CRDs that have more fields and enum values than this Ichor release needs', () => {
  const gaps = gapsAfter(({ properties }) => {
    properties.later = { type: 'string' };
    properties.findings.items.properties.kind.enum.push('Later');
  });

  expect(gaps).toEqual({ kinds: [], fields: [] });
});

it.each([
  ['lacks a field', '.next', ({ properties }) => delete properties.next],
  ['lacks a field of a list item', '.findings.kind', (s) => delete s.properties.findings.items.properties.kind],
  ['lacks a value', '.findings.kind', ({ properties }) => properties.findings.items.properties.kind.enum.pop()],
  ['has a lower limit', '.findings', ({ properties }) => Object.assign(properties.findings, { maxItems: 1 })],
  ['requires an optional field', '', ({ required }) => required.push('next')],
])('names the incompatible field when an installed CRD %s', (_, path, change) => {
  expect(gapsAfter(change).fields).toEqual([`TalosCluster.status${path}`]);
});

it('reports a kind whose CRD is not installed', () => {
  const gaps = gapsAfter((_, schemas) => delete schemas[`${PREFIX}.RotationPolicy`]);

  expect(gaps).toEqual({ kinds: ['RotationPolicy'], fields: [] });
});
