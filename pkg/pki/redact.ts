/**
 * Redacts possible key material from untrusted text: any PEM block, even an unterminated one, and every long run of
 * base64, hex or token characters.
 *
 * @param mark the replacement text
 */
export function redactKeys(text: string, mark = '[redacted]'): string {
  return text
    .replaceAll(/-----BEGIN[\s\S]*?(?:-----END[^\n]*-----|$)/g, mark)
    .replaceAll(/[A-Za-z0-9+/_-]{32,}={0,2}/g, mark);
}
