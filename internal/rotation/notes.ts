/**
 * Where a plan shows a note. The first two are the warnings, and must apply to this cluster.
 * - `risk`: it may cost data or access, or block the rotation.
 * - `check`: the user must do or decide something.
 * - `lockout`: who loses access, and when.
 * - `interruption`: what is restarted or closed.
 * - `background`: general knowledge, shown on request.
 */
export const RANKS = ['risk', 'check', 'lockout', 'interruption', 'background'] as const;

export type Rank = (typeof RANKS)[number];

/** One statement of a plan. */
export interface Note {
  readonly rank: Rank;
  /** The text mentions no CLI flag, because the web UI shows it too. */
  readonly text: string;
  /** What to do about it on the command line. */
  readonly hint?: string;
  /** Set on advice that most plans have. The CLI prints it only with `--verbose`, unless it has a `brief` text. */
  readonly isGeneral?: true;
  /** A shorter text, which the CLI prints without `--verbose`. */
  readonly brief?: string;
  /** Set if the operation will block unless the user acts. A dry run then fails. */
  readonly blocks?: true;
}

/** A text, a text with its hint, a note without its rank, or nothing if the note does not apply. */
export type Draft = string | readonly [text: string, hint: string] | Omit<Note, 'rank'> | false | undefined;

/** Turns these texts into plan notes of one rank, skipping the empty ones. */
export function notes(rank: Rank, ...drafts: readonly Draft[]): Note[] {
  return drafts.flatMap((draft) => {
    if (!draft) return [];
    if (typeof draft === 'string') return { rank, text: draft };
    return 'text' in draft ? { rank, ...draft } : { rank, text: draft[0], hint: draft[1] };
  });
}

/** Marks a note as the prediction of a block. */
export function blocking(text: string, hint?: string): Draft {
  return { text, ...(hint !== undefined && { hint }), blocks: true };
}

/** Each note once, the most important first. */
export function ranked(all: readonly Note[]): Note[] {
  const unique = [...new Map(all.map((note) => [note.text, note])).values()];
  return RANKS.flatMap((rank) => unique.filter((note) => note.rank === rank));
}

/** A note as the CLI prints it. */
export function noteText({ text, hint }: Note): string {
  return hint === undefined ? text : `${text} ${hint}`;
}
