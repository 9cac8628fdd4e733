import { type Fingerprint, sha256 } from './certificate.ts';

/** Enough keys for a few hundred clusters. */
const LIMIT = 10_000;

/**
 * A cache of public facts about keys, because OpenSSL decodes slowly and every observation reads the same keys. It
 * holds only the digest of each key's text, and evicts the oldest entry first.
 */
export function createKeyCache<Fact extends string | boolean>(limit = LIMIT): (text: string, read: () => Fact) => Fact {
  const facts = new Map<Fingerprint, Fact>();
  return (text, read) => {
    const fact = facts.getOrInsertComputed(sha256(Buffer.from(text)), read);
    const [oldest] = facts.keys();
    if (facts.size > limit && oldest !== undefined) facts.delete(oldest);
    return fact;
  };
}
