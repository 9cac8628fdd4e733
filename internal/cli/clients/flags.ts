import type { OptionSpec } from '../command.ts';

/** Options that make a rotation wait for clients. They can be changed while it runs. */
export const CLIENT_OPTIONS: readonly OptionSpec[] = [
  {
    flags: '--wait-for-clients <duration>',
    summary: 'do not cut clients off until none has used an old credential for this long (default: 0s, no wait)',
  },
  {
    flags: '--waive-client <names>',
    summary: 'clients not to wait for, as USER/PROGRAM or USER/PROGRAM@ADDRESS; adds to earlier waivers',
    isList: true,
  },
];

export const KEEP_TRUSTED_OPTION: OptionSpec = {
  flags: '--keep-trusted <fingerprints>',
  summary: 'with --compromised: extra CAs and service-account keys that are yours and may stay trusted',
  isList: true,
};
