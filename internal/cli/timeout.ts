import { hasTimedOut, TimedOut } from '../operations/timed-out.ts';
import { CliError, explainError } from './cli-error.ts';
import { type Command, type Invocation, text } from './command.ts';
import { secondsOf } from './duration.ts';
import { overlaid } from './environment.ts';
import type { ExitName } from './exit-codes.ts';

/** Runs a command, and interrupts it as Ctrl-C does once its `--timeout` has passed. Errors: `timeout`, `usage`. */
export async function runWithinTimeout(command: Command, invocation: Invocation): Promise<ExitName> {
  const given = text(invocation.options, 'timeout');
  if (given === undefined) return command.run(invocation);
  const seconds = secondsOf('--timeout', given);
  if (seconds === 0) throw new CliError('usage', '--timeout must be at least 1s', 'Omit it to wait without a limit.');

  const { environment } = invocation;
  const { ask, clock, notices } = environment;
  const [limit, ended] = [new AbortController(), new AbortController()];
  const message = `timed out after ${given}`;
  clock.sleep(seconds * 1_000, ended.signal).then(
    () => limit.abort(new TimedOut(message)),
    () => undefined,
  );
  const interrupted = AbortSignal.any([environment.interrupted, limit.signal]);
  const limited = overlaid(environment, {
    interrupted,
    ask: ask && {
      confirm: (question, _signal, isRecommended) => ask.confirm(question, limit.signal, isRecommended),
      secret: (question) => ask.secret(question, limit.signal),
    },
  });
  try {
    const exit = await command.run({ ...invocation, environment: limited });
    if (exit !== 'detached' || !hasTimedOut(interrupted)) return exit;
  } catch (error) {
    if (explainError(error).exit !== 'detached' || !hasTimedOut(interrupted)) throw error;
  } finally {
    ended.abort();
  }
  if (notices?.standing === undefined) throw new CliError('timeout', message, 'Run the same command again.');
  throw new CliError(
    'timeout',
    `${message} ${notices.standing}`,
    'The operation is unfinished. With a cluster directory, run the same command to resume.',
  );
}
