/** A part of some advice, in the words of each interface. */
interface Clause {
  /** For someone who has just run a command, and can add a flag to it. A status stores these words. */
  readonly cli: string;
  /** For a browser, which has run none. */
  readonly browser: string;
  /** For the controller's pages, if they differ. */
  readonly controller?: string;
}

/**
 * Every part of a remedy or message that names a flag without its command. Advice is built with `cli`, because one
 * stored status serves every interface. Where two clauses overlap in a text, the earlier one applies.
 */
export const CLAUSES = {
  option: { cli: 'For that, use', browser: 'For that, use the CLI with' },
  rerun: { cli: 'Repeat the command with', browser: 'For that, use the CLI with' },
  newAddress: {
    cli: 'pass --node-address, or with the controller set spec.address of its TalosMachine',
    browser: 'restart ichor ui with --node-address',
    controller: 'set spec.address of its TalosMachine',
  },
  anyAddress: {
    cli: 'pass --node-address',
    browser: 'restart ichor ui with --node-address',
    controller: 'set spec.address of its TalosMachine',
  },
  firstAddress: { cli: 'address with --node-address', browser: 'address with ichor ui --node-address' },
  withoutWorker: { cli: 'pass --exclude-node', browser: 'run ichor operation resume --exclude-node NAME' },
  excludeWorker: {
    cli: 'exclude it with --exclude-node',
    browser: 'exclude it with ichor operation resume --exclude-node NAME',
  },
  leaveWorker: { cli: 'use --exclude-node', browser: 'run ichor config apply --exclude-node NAME' },
  onlyWorkers: { cli: 'Name only workers in --exclude-node or spec.excludeNodes', browser: 'Exclude only workers' },
  usualConfig: {
    cli: 'Pass its usual config to --from',
    browser: 'Give its usual config to ichor operation join-config',
  },
  retiredCa: { cli: 'use --trust-retired-ca', browser: 'run ichor config apply --trust-retired-ca' },
  ignoreStorage: { cli: 'use --ignore-storage', browser: 'run ichor operation resume --ignore-storage NAMES' },
  stopWaiting: { cli: 'use --wait-for-clients', browser: 'run ichor operation resume --wait-for-clients' },
  skipRootCaBundle: { cli: 'resume with --root-ca-bundle', browser: 'run ichor operation resume --root-ca-bundle' },
  skipWorkload: { cli: 'use --skip-workload', browser: 'run ichor operation resume --skip-workload NAMESPACE/NAME' },
  skipHolders: {
    cli: 'name them with --skip-workload',
    browser: 'name them with ichor operation resume --skip-workload',
  },
  workloadName: { cli: 'In --skip-workload or spec.skipWorkloads, name it', browser: 'Name it' },
  oldTokens: {
    cli: 'resume with --skip-workload or --old-tokens',
    browser: 'run ichor cluster rotate with --skip-workload or --old-tokens',
  },
  withoutPurge: { cli: 'resume with --no-purge-history', browser: 'run ichor cluster rotate --no-purge-history' },
  purgeLater: {
    cli: 'rotate again with --purge-history',
    browser: 'run ichor cluster rotate --only etcd-encryption --purge-history',
  },
  keyName: { cli: 'as with --key-name', browser: 'as with ichor cluster rotate-key --key-name' },
  keepTrusted: {
    cli: 'its fingerprint with --keep-trusted',
    browser: 'its fingerprint to the CLI with --keep-trusted',
  },
  meshInterruption: { cli: 'with --accept-mesh-interruption', browser: 'in the CLI with --accept-mesh-interruption' },
  omitTarget: { cli: 'leave the target out with --only', browser: 'leave the target out' },
  generatedKeys: { cli: 'leave out --to', browser: 'let Ichor generate them' },
  merge: { cli: '(--merge also', browser: '(ichor cluster credentials --merge also' },
} as const satisfies Record<string, Clause>;

/** Advice with each of its clauses in the words for a browser. */
export function inBrowser(advice: string, hasController: boolean): string {
  return Object.values<Clause>(CLAUSES).reduce(
    (text, { cli, browser, controller = browser }) => text.replaceAll(cli, hasController ? controller : browser),
    advice,
  );
}
