import { execFile } from 'node:child_process';
import type { Secret } from '../../pki/index.ts';
import { BundleError } from '../error.ts';

/** How the user's `sops` program is found, and where it finds its keys. */
export interface SopsOptions {
  /** The environment for `sops`. Without it, no program is started and SOPS files are refused. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** An age identity to use in addition to the keys that sops finds. */
  readonly identity?: Secret<'age-identity'>;
}

/** One run of `sops`. Input and output go through pipes, so plain text is never in a file or an argument. */
export interface SopsCall {
  readonly action: 'encrypt' | 'decrypt';
  readonly configFile: string;
  readonly inputType: string;
  readonly outputType: string;
  readonly input: Uint8Array;
  /** The file to name in errors. */
  readonly path: string;
}

/** The timeout for one run of `sops`. It is long enough to type a PIN or touch a hardware key. */
const TIMEOUT_MS = 120_000;
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

/** Environment variables that are not passed to sops, because they would override the recipients in its config file. */
const RECIPIENT_VARIABLES = /^SOPS_(AGE_RECIPIENTS|PGP_FP|KMS_ARN|\w+_KMS_IDS|AZURE_KEYVAULT_URLS|VAULT_URIS)$/;

/** Runs `sops` and returns its output. Errors: {@link BundleError}, with the reason that sops gave. */
export function runSops(call: SopsCall, options: SopsOptions): Promise<Uint8Array> {
  if (options.env === undefined) {
    const problem = 'is encrypted with SOPS, which is supported only in a cluster directory';
    return Promise.reject(new BundleError('encrypted', { path: call.path }, problem));
  }
  const inherited = Object.entries(options.env).filter(([name]) => !RECIPIENT_VARIABLES.test(name));
  const env = {
    ...Object.fromEntries(inherited),
    ...(options.identity && { SOPS_AGE_KEY: options.identity.expose() }),
  };
  const types = ['--input-type', call.inputType, '--output-type', call.outputType];
  return new Promise((resolve, reject) => {
    const sops = execFile(
      'sops',
      ['--config', call.configFile, call.action, '--filename-override', 'stdin', ...types],
      { env, encoding: 'buffer', timeout: TIMEOUT_MS, maxBuffer: MAX_OUTPUT_BYTES },
      (error, stdout, stderr) => (error === null ? resolve(stdout) : reject(failure(call, error, stderr.toString()))),
    );
    // If sops exits early, its exit status explains more than the broken pipe does.
    sops.stdin?.on('error', () => undefined).end(call.input);
  });
}

function failure(
  { action, path }: SopsCall,
  error: { readonly code?: unknown; readonly killed?: boolean | undefined },
  stderr: string,
): BundleError {
  if (error.code === 'ENOENT' || /no file specified|non-existent file|flag provided but not defined/.test(stderr)) {
    return new BundleError('encrypted', { path }, 'is encrypted with SOPS. Install sops 3.10 or later on the PATH');
  }
  const reason = error.killed
    ? `timed out after ${TIMEOUT_MS / 1000} s`
    : stderr.replace(/AGE-SECRET-KEY-\S+|LS0t\S+/g, '[redacted]').trim() || `exit code ${String(error.code)}`;
  const problem = `sops cannot ${action} it: ${reason.slice(0, 4000)}`;
  return new BundleError(action === 'decrypt' ? 'wrong-key' : 'encrypted', { path }, problem);
}
