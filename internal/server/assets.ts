import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, extname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

/** Answers a GET for the built UI. */
export type Assets = (path: string, acceptsGzip: boolean) => Reply;

const TYPES: Readonly<Record<string, string>> = {
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** A Content-Security-Policy that allows nothing. The HTML page adds the directives that it needs. */
export const BASE_POLICY = "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** `dist/ui`, whether this code runs from the bundle (`dist/chunks`) or from source. */
export function builtUiDirectory(): string {
  const here = import.meta.dirname;
  return basename(here) === 'chunks' ? join(here, '..', 'ui') : join(here, '..', '..', 'dist', 'ui');
}

export function textReply(status: number, text: string): Reply {
  return { status, headers: { 'Content-Type': 'text/plain; charset=utf-8' }, body: `${text}\n` };
}

/** Reads every file once, so that no request path ever reaches the file system. */
export async function loadAssets(directory: string): Promise<Assets> {
  const index = join(directory, 'index.html');
  if (!existsSync(index))
    return () => textReply(503, 'The web UI is not built. Run "npm run build" and start Ichor again.');
  const page = await readFile(index, 'utf8');
  const files = new Map<string, { type: string; plain: Buffer; gzipped: Buffer }>();
  for (const name of await readdir(directory, { recursive: true })) {
    const type = TYPES[extname(name)];
    if (type === undefined) continue;
    const plain = await readFile(join(directory, name));
    files.set(`/${name}`, { type, plain, gzipped: gzipSync(plain) });
  }
  return (path, acceptsGzip) => {
    if (/^\/($|policies$|clusters\/)/.test(path)) return pageReply(200, page);
    const file = files.get(path);
    if (file === undefined) return pageReply(404, page);
    const headers = {
      'Content-Type': file.type,
      Vary: 'Accept-Encoding',
      // Let browsers cache /assets/ for a year, because those file names contain a hash of the content.
      ...(path.startsWith('/assets/') && { 'Cache-Control': 'max-age=31536000, immutable' }),
      ...(acceptsGzip && { 'Content-Encoding': 'gzip' }),
    };
    return { status: 200, headers, body: acceptsGzip ? file.gzipped : file.plain };
  };
}

/**
 * The HTML page with its Content-Security-Policy. The nonce is for the style element that React Aria adds. Trusted
 * Types keep any string from becoming markup.
 */
function pageReply(status: number, page: string): Reply {
  const nonce = randomBytes(16).toString('base64');
  const policy = `${BASE_POLICY}; script-src 'self'; style-src 'self' 'nonce-${nonce}'; img-src 'self'; connect-src 'self'; require-trusted-types-for 'script'`;
  return {
    status,
    headers: { 'Content-Type': 'text/html; charset=utf-8', 'Content-Security-Policy': policy },
    body: page.replaceAll('__CSP_NONCE__', nonce),
  };
}
