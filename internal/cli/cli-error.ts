import { OperationError } from '../operations/error.ts';
import { connectionAdvice } from '../operations/error-advice.ts';
import type { ExitName } from './exit-codes.ts';

/**
 * A command failure. The message says what was attempted, on which node or file, and what was found and expected.
 * `advice` says what to do next.
 */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly exit: ExitName;
  readonly advice: string | undefined;

  constructor(exit: ExitName, message: string, advice?: string, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause });
    this.exit = exit;
    this.advice = advice;
  }
}

/** The message and exit code for a thrown value. */
export interface Explained {
  readonly exit: ExitName;
  readonly message: string;
  readonly advice: string | undefined;
}

/**
 * The exit code for each error of the lower layers. Errors are matched by name, so that printing a usage error does not
 * load the modules that define them.
 */
const EXIT_OF: Readonly<Record<string, ExitName>> = {
  TalosError: 'unreachable',
  KubeError: 'unreachable',
  EtcdError: 'unreachable',
  BundleError: 'directory',
  StoreError: 'directory',
  TalosconfigError: 'directory',
  KubeconfigError: 'directory',
  MachineConfigError: 'directory',
  PkiError: 'directory',
};

/** Converts a thrown value to a message and an exit code. Only an unexpected error is reported as a bug in Ichor. */
export function explainError(error: unknown): Explained {
  // The cleanup failed too. Report the original error, which is why the command ended.
  if (error instanceof SuppressedError) return explainError(error.suppressed);
  if (error instanceof CliError || error instanceof OperationError)
    return { exit: error.exit, message: error.message, advice: error.advice };
  if (error instanceof Error && error.name === 'AbortError') {
    return { exit: 'detached', message: 'interrupted; run the same command again', advice: undefined };
  }
  if (!(error instanceof Error)) return { exit: 'internal', message: String(error), advice: undefined };
  if (error.name === 'StoreError' && 'kind' in error && (error.kind === 'locked' || error.kind === 'tracked')) {
    return { exit: error.kind === 'locked' ? 'locked' : 'refused', message: error.message, advice: undefined };
  }
  if (error.name === 'LabError') return explainLab(error);
  if (error.name === 'BundleError' && 'kind' in error && error.kind === 'recipient') {
    return { exit: 'usage', message: error.message, advice: 'Check --recipient. Nothing was written.' };
  }
  const exit = EXIT_OF[error.name];
  if (exit !== undefined) return { exit, message: error.message, advice: adviceAbout(error) };
  return { exit: 'internal', message: `${error.name}: ${error.message}`, advice: error.stack };
}

/** Whether an error may mean that the user has no talosconfig that works. */
export function lacksTalosconfig(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const kind = `${error.name} ${'kind' in error ? error.kind : ''}`;
  return (
    /^(StoreError missing|TalosError untrusted|TalosconfigError (missing|outdated))/.test(kind) ||
    lacksTalosconfig(error.cause)
  );
}

/** A lab error includes its own advice. */
function explainLab(error: Error & { readonly kind?: unknown; readonly advice?: unknown }): Explained {
  const exit = error.kind === 'usage' || error.kind === 'directory' ? error.kind : 'refused';
  return { exit, message: error.message, advice: typeof error.advice === 'string' ? error.advice : undefined };
}

/** Advice for an error from a lower layer, which does not know the CLI's commands. */
function adviceAbout(error: Error & { readonly kind?: unknown; readonly path?: unknown; readonly field?: unknown }) {
  const { name, kind, path, field } = error;
  const isFile = (end: string): boolean => field === undefined && String(path).endsWith(end);
  if (kind === 'missing' && isFile('talosconfig')) {
    // A lost talosconfig can be reissued from the CA in the bundle.
    return 'To issue a new talosconfig from the bundle, run: ichor cluster credentials --endpoint CONTROL_PLANE_ADDRESS';
  }
  if (name === 'StoreError' && kind === 'missing' && isFile('secrets.yaml')) {
    return 'Use --dir for a cluster directory, such as ./NAME after an import, or --cluster for a TalosCluster. To create a directory, run: ichor cluster import --dir DIRECTORY';
  }
  if (name === 'BundleError' && kind === 'identity') return 'Pass the age identity with --identity FILE.';
  if (name === 'BundleError' && kind === 'passphrase')
    return 'Run in a terminal to be prompted, or set ICHOR_PASSPHRASE.';
  return connectionAdvice(error);
}
