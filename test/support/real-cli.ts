import { runCli } from '../../internal/cli/run-cli.ts';
import { createConnections } from '../../internal/engine/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { aCliEnvironment, type CliOptions } from '../builders/cli.ts';

/** Runs a command line in this process, with real connections and time. Throws unless it exits with 0. */
export async function runIchor(line: string, options: CliOptions): Promise<{ stdout: string; stderr: string }> {
  const { environment, printed } = aCliEnvironment({ connections: createConnections(), ...options });
  const code = await runCli(line.split(' '), { ...environment, clock: createSystemClock() });
  if (code !== 0) throw new Error(`ichor ${line} exited with ${code}:\n${printed.stderr}`);
  return printed;
}
