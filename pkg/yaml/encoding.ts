import { refuseEncrypted } from './encrypted.ts';
import { YamlError } from './error.ts';

/** The encodings that talosctl and kubectl read. Windows PowerShell 5 writes UTF-16 when it redirects output. */
export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** Detects the encoding from the byte order mark. */
export function encodingOf(bytes: Uint8Array): TextEncoding {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  return bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : 'utf-8';
}

/** Decodes a file. The byte order mark stays in the text, so {@link encodeText} returns the same bytes. */
export function decodeText(bytes: Uint8Array): string {
  try {
    const text = new TextDecoder(encodingOf(bytes), { fatal: true, ignoreBOM: true }).decode(bytes);
    if (!text.includes('\0')) return text;
  } catch {
    // Invalid bytes fall through to the error below, as does UTF-16 without a byte order mark.
  }
  refuseEncrypted(decodeLossy(bytes));
  throw new YamlError('is not UTF-8, or UTF-16 with a byte order mark. Save it as UTF-8');
}

/** Decodes a file that may not be text. Invalid bytes become replacement characters. */
export function decodeLossy(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/** Encodes text. UTF-16 always gets a byte order mark. */
export function encodeText(text: string, encoding: TextEncoding): Uint8Array {
  if (encoding === 'utf-8') return new TextEncoder().encode(text);
  const bytes = Buffer.from(`\uFEFF${withoutBom(text)}`, 'utf16le');
  return encoding === 'utf-16le' ? bytes : bytes.swap16();
}

/** The text without a leading byte order mark. */
export function withoutBom(text: string): string {
  return text.startsWith('\uFEFF') ? text.slice(1) : text;
}
