import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { ROOT } from '../architecture/sources.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';

/** Prints as Helm 4.2.1 to 4.2.4 do for an OCI chart. */
const PULLING_HELM = 'helm() { echo "Pulled: example.com/ichor:1"; echo "Digest: sha256:0"; command helm "$@"; }';

describeReal('the command that upgrades the CRDs', { programs: ['helm'] }, () => {
  it.each([
    'charts/ichor/README.md',
    'charts/ichor/templates/NOTES.txt',
    'docs/reference/upgrading.md',
    'internal/controller/crds/install.ts',
  ])('in %s gives kubectl every CRD and nothing else', async (file) => {
    const [command] = /helm show crds.*?(?= \| kubectl|")/.exec(readFileSync(join(ROOT, file), 'utf8'));

    for (const helm of ['', PULLING_HELM]) {
      const text = await output('sh', ['-c', `${helm}\n${command.replace('CHART', 'charts/ichor')}`], { cwd: ROOT });

      const kinds = parseAllDocuments(text)
        .flatMap((each) => each.toJS() ?? [])
        .map(({ kind }) => kind);
      expect(kinds).toEqual(readdirSync(join(ROOT, 'charts/ichor/crds')).map(() => 'CustomResourceDefinition'));
    }
  });
});
