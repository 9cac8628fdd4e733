import { stringify } from 'yaml';
import { DEFINITIONS } from '../v1alpha1/resources/index.ts';
import { crdOf } from './crd.ts';
import { reasonsPage } from './reasons.ts';
import { referenceOf } from './reference.ts';

export { DEFINITIONS };

const NOTICE = 'Generated from api/v1alpha1 by "npm run generate". Do not edit.';

/** The CRDs and the generated pages, by path from the repository root. */
export function generatedFiles(): Map<string, string> {
  const files = new Map([['docs/reference/api.md', `<!-- ${NOTICE} -->\n${referenceOf(DEFINITIONS)}`]]);
  files.set('docs/reference/reasons.md', `<!-- ${NOTICE} -->\n${reasonsPage()}`);
  for (const definition of DEFINITIONS) {
    // Kubernetes reads YAML 1.1, in which words such as "on" are booleans.
    const text = stringify(crdOf(definition), { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
    files.set(`charts/ichor/crds/${definition.plural}.yaml`, `# ${NOTICE}\n---\n${text}`);
  }
  return files;
}
