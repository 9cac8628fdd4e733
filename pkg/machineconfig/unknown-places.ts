import { isCredentialKind } from './survey.ts';
import { parseMachineConfig } from './yaml/parse.ts';

/** The documents in which Ichor reads and replaces secrets. */
const HOMES: ReadonlySet<string> = new Set([
  ...['v1alpha1', 'KubeAPIServerCAConfig', 'KubeAggregatorCAConfig', 'KubeServiceAccountConfig'],
  ...['KubeEtcdEncryptionConfig', 'DiscoveryIdentityConfig', 'EtcdCAConfig'],
]);

/** The minimum length of a secret to search for. Anything shorter could match by chance. */
const SHORTEST_SECRET = 16;

/** A document that holds a secret where a rotation would not replace it. */
export interface UnknownPlace {
  readonly kind: string;
  readonly secret: string;
}

/**
 * Finds a secret in a document of a kind that Ichor does not know, as a later Talos may have. `secrets` pairs each name
 * with a token, or with a PEM key in any line layout, plain or in base64. Free text such as an inline manifest is the
 * user's own copy and does not count.
 */
export function secretInUnknownPlace(
  config: string,
  secrets: readonly (readonly [name: string, value: string])[],
  where?: string,
): UnknownPlace | undefined {
  const { documents } = parseMachineConfig(config, where);
  for (const [index, { kind, start }] of documents.entries()) {
    if (HOMES.has(kind) || isCredentialKind(kind)) continue;
    const text = withDecoded(config.slice(start, documents[index + 1]?.start));
    const found = secrets.find(([, value]) => value.length >= SHORTEST_SECRET && text.includes(compact(value)));
    if (found !== undefined) return { kind, secret: found[0] };
  }
  return undefined;
}

/** The text without white space, followed by the decoded form of each base64-encoded PEM in it. */
function withDecoded(text: string): string {
  const encoded = text.match(/LS0tLS1CRUdJT[\w+/=]+/g) ?? [];
  return compact([text, ...encoded.map((each) => Buffer.from(each, 'base64').toString('latin1'))].join('|'));
}

function compact(text: string): string {
  return text.replaceAll(/\s|\\[rn]/g, '');
}
