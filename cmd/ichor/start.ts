import { createProcessEnvironment } from '../../internal/cli/process-environment.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import { beginWithSmallHeap } from '../../internal/cli/small-heap.ts';

beginWithSmallHeap(process);
// Set the exit code instead of calling process.exit(), so that pending output is flushed.
process.exitCode = await runCli(process.argv.slice(2), createProcessEnvironment());
