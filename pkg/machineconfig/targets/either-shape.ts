import type { Access } from '../access.ts';
import { type CaHome, readCaHome } from '../ca-home.ts';
import type { CaChange, TargetRenderer } from '../model.ts';
import { typedShape } from '../shapes/typed.ts';
import { documentOf } from '../yaml/parse.ts';
import { caTarget } from './ca.ts';
import { bundleTarget } from './ca-bundle.ts';

/**
 * Creates the renderer for a control plane CA that is stored either in a typed document with an `acceptedCAs` list, or
 * as concatenated certificates in one v1alpha1 field.
 */
export function targetInEitherShape(
  field: string,
  homeOf: (access: Access) => CaHome | undefined,
): TargetRenderer<CaChange> {
  const inDocument = caTarget({ homeOf });
  const inField = bundleTarget(field, (access) => homeOf(access)?.issuing);
  const rendererFor = (access: Access): TargetRenderer<CaChange> =>
    homeOf(access)?.shape === 'typed' ? inDocument : inField;
  return {
    stand: (access, change) => rendererFor(access).stand(access, change),
    render: (access, change, request) => rendererFor(access).render(access, change, request),
    drift: (access, change, stage) => rendererFor(access).drift(access, change, stage),
  };
}

/** The CA in the document of this kind, if the config has one. */
export function readDocumentHome(access: Access, kind: string): CaHome | undefined {
  const map = documentOf(access.config, kind)?.map;
  return (
    map &&
    readCaHome(access, { shape: typedShape, map, path: kind, issuingKey: 'issuingCA', acceptedKey: 'acceptedCAs' })
  );
}
