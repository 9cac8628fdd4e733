import { checkConfig, type Placement, Refusal } from '../simulator/index.ts';
import { LabError } from './lab-error.ts';

/** Errors: `usage` for a config that this version of Talos refuses. */
export function checkBootable({ name, role, config }: Omit<Placement, 'address'>, version: string): void {
  try {
    checkConfig({ name, role, version }, config);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    throw new LabError('usage', `Talos ${version} refuses the config of ${name}: ${error.message}`);
  }
}
