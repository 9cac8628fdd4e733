/** Limits on one YAML file. A kubeconfig of 500 clusters with RSA keys has about 3 MiB and 7,500 entries. */
export const YAML_LIMITS = {
  bytes: 4 * 1024 * 1024,
  lines: 100_000,
  depth: 64,
  /** Mapping keys and list items, counted with aliases expanded. */
  entries: 30_000,
  aliases: 1_000,
  documents: 1_000,
  /** The maximum number of lexer tokens. White space and comments count, because each costs the parser an object. */
  tokens: 300_000,
} as const;

/** The message for an exceeded limit. */
export function overLimit(limit: number, unit: string): string {
  return `exceeds the limit of ${limit.toLocaleString('en-US')} ${unit}`;
}
