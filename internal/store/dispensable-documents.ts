/** The encrypted documents on which no node depends, with what each holds. */
const CONTENTS: readonly (readonly [RegExp, string])[] = [
  [/^retired-keys\.yaml$/, 'the earlier encryption keys, which open the Secrets in older etcd backups'],
  [/^retired-backup-keys\.yaml$/, 'the keys of the etcd backups and archives from an earlier cluster identity'],
  [/^backups\.yaml$/, 'the list of etcd backups, but not the backups'],
  [/^leaked-secrets\.yaml$/, "this directory's list of leaked secrets, of which the cluster keeps a copy"],
  [/^confirmed-nodes\.yaml$/, 'the list of the nodes that you approved after a leak'],
  [/^access-baseline\.yaml$/, 'the access list from the start of a leak response'],
  [/^partial-rotation\.yaml$/, 'the options that the next rotation would inherit'],
  [/^evidence-[-a-z0-9]+\.yaml$/, "the evidence for that operation's report"],
];

/** What the owner loses without this document; `undefined` if the nodes may depend on it. */
export function lossWithout(name: string): string | undefined {
  return CONTENTS.find(([pattern]) => pattern.test(name))?.[1];
}
