import { checkConfig, type Placement, Refusal } from '../simulator/index.ts';
import { LabError } from './lab-error.ts';

/** Checks that a node can boot with its config. Errors: `usage` if this version of Talos refuses the config. */
export function checkBootable({ name, role, config }: Omit<Placement, 'address'>, version: string): void {
  try {
    checkConfig({ name, role, version }, config);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw new LabError('usage', `Talos ${version} refuses the config of ${name}: ${error.message}`);
  }
}
