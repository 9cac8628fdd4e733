import { parseAllDocuments } from 'yaml';

/**
 * The installer image of a config, at the Talos version that the node runs: an upgrade leaves the old tag in the config.
 * `undefined` if the config names no image, or its tag is not a version.
 */
export function readInstallImage(config: string, runningVersion: string): string | undefined {
  const image: unknown = parseAllDocuments(config, { schema: 'failsafe', merge: true, logLevel: 'silent' })
    .map((each) => each.toJS())
    .map((each) => (each?.kind === 'UnattendedInstallConfig' ? each.installer : each?.machine?.install)?.image)
    .find(Boolean);
  const tagged = /^([^@\s]+):(v\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?)(?:@\S+)?$/.exec(String(image));
  if (tagged === null) return undefined;
  return tagged[2] === runningVersion ? tagged[0] : `${tagged[1]}:${runningVersion}`;
}
