import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';

const CRDS = 'charts/ichor/crds';
/** Helm 4.2.1 to 4.2.4 print `Pulled:` before the CRDs of an OCI chart, which kubectl refuses. */
const SHOW = "helm show crds CHART | sed -n '/^---/,$p'";
const APPLY = 'kubectl apply --server-side --force-conflicts -f';

/** A sentence with the command that installs or upgrades the CRDs, which Helm does not upgrade. */
export function howToApplyCrds(): string {
  const here = import.meta.dirname;
  // A build runs from dist/chunks. The npm package has the chart, and the image does not.
  const packaged = join(here, basename(here) === 'chunks' ? '../..' : '../../..', CRDS);
  return existsSync(packaged)
    ? `Run: ${APPLY} ${shellQuote(packaged)}`
    : `With the chart of this release, run: ${SHOW} | ${APPLY} -`;
}
