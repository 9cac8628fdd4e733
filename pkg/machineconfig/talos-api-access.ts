import { parseAllDocuments } from 'yaml';

/** The words that Talos's YAML parser reads as false or as no value. */
const OFF = /^(false|no|off|n|null|~|)$/i;

/** Whether a config that is known to parse gives pods access to the Talos API. */
export function givesPodsTalosAccess(config: string): boolean {
  if (!config.includes('TalosAPIAccess')) return false;
  return parseAllDocuments(config, { schema: 'failsafe', merge: true, logLevel: 'silent' })
    .map((each) => each.toJS())
    .some(
      (each) =>
        each?.kind === 'KubeTalosAPIAccessConfig' ||
        !OFF.test(each?.machine?.features?.kubernetesTalosAPIAccess?.enabled ?? ''),
    );
}
