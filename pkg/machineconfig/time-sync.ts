import { accessOf } from './access.ts';
import { machineOf } from './role.ts';
import { documentOf } from './yaml/parse.ts';

/**
 * Whether the node finishes booting after a while even if no time server answers. By default it waits for ever.
 *
 * @throws {MachineConfigError} for text that is not a machine config.
 */
export function hasTimeSyncTimeout(config: string, where?: string): boolean {
  const access = accessOf(config, where);
  const { fields } = access;
  const document = documentOf(access.config, 'TimeSyncConfig');
  const settings = document?.map ?? fields.map(machineOf(access), 'time', 'machine.time');
  const path = `${document?.kind ?? 'machine.time'}.bootTimeout`;
  const timeout = settings && fields.scalar(settings, 'bootTimeout', path);
  // A Go duration is zero exactly when all its digits are.
  return /[1-9]/.test(String(timeout?.value ?? ''));
}
