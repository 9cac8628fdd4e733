import { execFileSync } from 'node:child_process';
import manifest from '../package.json' with { type: 'json' };
import type { DebianPackage } from './debian.ts';

interface CycloneDx {
  readonly metadata: { readonly component: object };
  readonly components: readonly object[];
}

/**
 * A CycloneDX document with every package of the lock file, and the Debian packages of the image. The lock file does not
 * tell bundled libraries from build tools, so both are listed.
 */
export function sbom(debian: readonly DebianPackage[]): string {
  const args = ['sbom', '--sbom-format=cyclonedx', '--sbom-type=application', '--package-lock-only'];
  const npm = JSON.parse(execFileSync('npm', args, { encoding: 'utf8', maxBuffer: 2 ** 26 })) as CycloneDx;
  const system = debian.map(({ name, version, architecture }) => {
    const purl = `pkg:deb/debian/${encodeURIComponent(name)}@${encodeURIComponent(version)}?arch=${architecture}`;
    return { 'bom-ref': purl, type: 'library', name, version, purl };
  });
  const document = {
    ...npm,
    // Remove what would differ between builds: npm's random serial number, the time, npm's version and the name of the
    // checkout's directory.
    serialNumber: undefined,
    metadata: { component: { ...npm.metadata.component, name: manifest.name } },
    components: [...npm.components, ...system],
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}
