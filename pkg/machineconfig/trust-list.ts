import type { Certificate } from '../pki/index.ts';

/** One PEM block (a certificate or a public key) in a list of accepted CAs or keys. */
export interface Block {
  /** Its fingerprint: of the certificate, or of the public key where the list holds keys. */
  readonly id: string;
  /** One PEM block, ending in a newline. */
  readonly pem: string;
  /** The parsed certificate, if the block is one. */
  readonly certificate?: Certificate;
}

/** The entries of a list of accepted CAs or keys. Each entry normally holds one PEM block, but may hold several. */
export type Entries = readonly (readonly Block[])[];

/**
 * The desired content of a list of accepted CAs or keys: the PEM blocks for each existing entry, and those to append.
 * An entry without blocks is removed.
 */
export interface Arrangement {
  readonly entries: Entries;
  readonly added: readonly Block[];
}

/** Whether any entry of the list holds this certificate or public key. */
export function holds(entries: Entries, block: Pick<Block, 'id'>): boolean {
  return entries.some((entry) => entry.some(({ id }) => id === block.id));
}

/**
 * Arranges an accepted list to include `wanted` and exclude `unwanted`, if given. `wanted` replaces `unwanted` in
 * place, so that consecutive stages edit the same entry. Otherwise it is appended.
 */
export function withBlock(entries: Entries, wanted: Block, unwanted: Block | undefined): Arrangement {
  let isPlaced = false;
  const hasWanted = holds(entries, wanted);
  const arranged = entries.map((entry) =>
    entry.flatMap((block) => {
      if (block.id === wanted.id) {
        const isFirst = !isPlaced;
        isPlaced = true;
        return isFirst ? [block] : [];
      }
      if (unwanted === undefined || block.id !== unwanted.id) return [block];
      if (hasWanted || isPlaced) return [];
      isPlaced = true;
      return [wanted];
    }),
  );
  return { entries: arranged, added: isPlaced ? [] : [wanted] };
}

/** The list without the certificates or public keys in `unwanted`. */
export function withoutBlocks(entries: Entries, unwanted: readonly Block[]): Arrangement {
  const ids = new Set(unwanted.map(({ id }) => id));
  return { entries: entries.map((entry) => entry.filter(({ id }) => !ids.has(id))), added: [] };
}

/**
 * Orders an accepted list so that `first` precedes `second`, and removes `gone`. In a config without an issuing CA
 * field, that order shows which CA issues. The blocks reuse the positions that any of the three had, or are appended.
 */
export function inOrder(entries: Entries, first: Block, second: Block | undefined, gone?: Block): Arrangement {
  const ours = new Set([first.id, second?.id, gone?.id]);
  const waiting = second === undefined ? [first] : [first, second];
  const arranged = entries.map((entry) =>
    entry.flatMap((block) => {
      if (!ours.has(block.id)) return [block];
      const next = waiting.shift();
      if (next === undefined) return [];
      return [next.id === block.id ? block : next];
    }),
  );
  return { entries: arranged, added: waiting };
}
