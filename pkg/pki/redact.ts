const PEM = /-----BEGIN[\s\S]*?(?:-----END[^\n]*-----|$)/g;
const LONG_RUN = /[A-Za-z0-9+/_-]{32,}={0,2}/g;
const MARK = '[redacted]';

/**
 * Redacts possible key material from untrusted text: any PEM block, even an unterminated one, and every long run of
 * base64, hex or token characters.
 *
 * @param mark the replacement text
 */
export function redactKeys(text: string, mark = MARK): string {
  return text.replaceAll(PEM, mark).replaceAll(LONG_RUN, mark);
}

/** A short word. Base64 mixes capitals into its letters, and hex has no separator. */
const WORD = /^[A-Z]?[a-z0-9]{1,20}$/;

/**
 * Like {@link redactKeys}, for Ichor's own messages, which name files and objects. A long run stays only if all of it
 * is short words and parts of `directory`, so a key is redacted wherever it stands, together with any path around it.
 */
export function redactKeysButNames(text: string, directory = ''): string {
  const known = new Set(directory.split(/[^A-Za-z0-9+]/));
  const isName = (run: string): boolean =>
    run
      .replace(/^[/_-]{1,2}|[/_=-]$/g, '')
      .split(/[/_-]{1,3}/)
      .every((part) => WORD.test(part) || (part !== '' && known.has(part)));
  return text.replaceAll(PEM, MARK).replaceAll(LONG_RUN, (run) => (isName(run) ? run : MARK));
}
