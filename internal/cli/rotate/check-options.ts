import { isAbsolute } from 'node:path';
import { checkHook } from '../../operations/hook/evacuation-hook.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import { type OpenedTarget, refuseOptions } from '../open-target.ts';
import { evacuationHookOf } from './request.ts';
import { checkRecipients } from './sealing.ts';

/**
 * The options that are refused with the controller. They configure the process that runs the rotation, or the files of
 * a cluster directory.
 */
const DIRECTORY_OPTIONS = ['settle', 'takeOver', 'recipient', 'log', 'metricsFile'];

/** Checks the options that depend on where the operation runs. Errors: `usage`. */
export async function checkRunOptions({ options, environment }: Invocation, target: OpenedTarget): Promise<void> {
  if (target.kind === 'directory') {
    const { evacuationHook } = evacuationHookOf(options, environment.workingDirectory);
    if (evacuationHook !== undefined) await checkHook(evacuationHook);
    return checkRecipients(options, target.store);
  }
  refuseOptions(options, DIRECTORY_OPTIONS, 'works only with a cluster directory, not with the controller');
  const hook = text(options, 'evacuationHook');
  if (hook !== undefined && !isAbsolute(hook)) {
    throw new CliError('usage', '--evacuation-hook must be the absolute path of a hook configured in the controller');
  }
}
