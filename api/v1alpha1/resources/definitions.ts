import { TALOS_CLUSTER } from './cluster.ts';
import type { ResourceDefinition } from './common.ts';
import { TALOS_MACHINE } from './machine.ts';
import { TALOS_OPERATION } from './operation.ts';
import { ROTATION_POLICY } from './policy.ts';

/** Every custom resource. */
export const DEFINITIONS: readonly ResourceDefinition[] = [
  TALOS_CLUSTER,
  TALOS_MACHINE,
  TALOS_OPERATION,
  ROTATION_POLICY,
];
