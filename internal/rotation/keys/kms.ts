import type { Blocker } from '../decision.ts';
import type { KeyContext } from './context.ts';
import { writerFor } from './resources.ts';
import { finalLayout } from './route.ts';

/** The requested KMS plugin listens on every control plane, as far as that can be known. */
export function kmsPluginRuns({ observation: { withoutKmsPlugin = [] }, spec }: KeyContext): Blocker | undefined {
  if (withoutKmsPlugin.length === 0) return undefined;
  return {
    reason: 'KmsPluginMissing',
    message: `no KMS plugin listens at ${spec.kms?.endpoint} on ${withoutKmsPlugin.join(', ')}`,
  };
}

/**
 * Blocks if the KMS plugins of the control planes report different key IDs. Healthy plugins with different keys cannot
 * read each other's objects.
 */
export function kmsKeyShared({ record, nodes }: KeyContext): Blocker | undefined {
  const target = record?.encryption && writerFor(finalLayout(record.encryption.route), 'secrets');
  if (target?.provider !== 'kms') return undefined;
  const reported = nodes.flatMap(({ name, keys: { value } }) => {
    const key = value.server.known ? value.server.value.kmsKeys?.[target.name] : undefined;
    return key === undefined ? [] : [{ name, key }];
  });
  const groups = [...Map.groupBy(reported, ({ key }) => key).values()];
  if (groups.length <= 1) return undefined;
  const places = groups.map((group) => group.map(({ name }) => name).join(', ')).join(' and another on ');
  return {
    reason: 'KeyConflict',
    message: `the KMS plugin ${target.name} reports one key ID on ${places}; give every plugin the same key`,
  };
}
