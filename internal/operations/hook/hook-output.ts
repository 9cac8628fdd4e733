import { stripVTControlCharacters } from 'node:util';
import { redactKeys } from '../../../pkg/pki/index.ts';

/**
 * How many bytes are kept from the end of a hook's output. A whole key fits, so that it can be detected and redacted.
 */
export const KEPT_BYTES = 8_192;

/** The replacement for text that may be a key. */
const REMOVED = '[removed]';

/** How many lines of a hook's output appear in a status message. */
const LINES = 3;
const CHARACTERS = 300;

/**
 * The end of a program's output as one line that is safe for a status, a log or a terminal. Control characters and
 * possible key material are removed.
 */
export function lastWords(printed: string): string {
  const lines = withoutKeys(withoutControls(printed))
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  const words = lines.slice(-LINES).join(' / ');
  return words.length <= CHARACTERS ? words : `…${words.slice(-CHARACTERS).trimStart()}`;
}

/** Removes colours, cursor movements and bidirectional text controls, but keeps line breaks. */
function withoutControls(text: string): string {
  return stripVTControlCharacters(text)
    .replaceAll(/[\r\n]+/g, '\n')
    .replaceAll(/[^\n\P{C}]+/gu, ' ');
}

/** Redacts keys, including one whose beginning is missing because only the end of the output is kept. */
function withoutKeys(text: string): string {
  const begun = text.replace(/^(?:(?!-----BEGIN)[\s\S])*?-----END[^\n]*/, REMOVED);
  return redactKeys(begun, REMOVED);
}
