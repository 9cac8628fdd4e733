import type { KeyRotationStatus } from '../../../api/v1alpha1/index.ts';
import type { Blocker } from '../decision.ts';
import { ciphersOf } from './adopt.ts';
import type { KeyContext, KeyNode } from './context.ts';
import { writerFor } from './resources.ts';
import { finalLayout } from './route.ts';

/** The name of the status entry that records that a KMS kept its key ID, so that nothing was re-encrypted. */
export const KMS_UNCHANGED_CHECK = 'Unchanged KMS key ID';

/** Why the rotation re-encrypted nothing, if that is so. */
export function kmsUnchanged({ evidence }: Pick<KeyRotationStatus, 'evidence'>): string | undefined {
  return evidence?.find(({ check }) => check === KMS_UNCHANGED_CHECK)?.message;
}

/** The requested KMS plugin listens on every control plane, as far as that can be known. */
export function kmsPluginRuns({
  observation: { withoutKmsPlugin = [] },
  spec,
  nodes,
}: KeyContext): Blocker | undefined {
  const endpoint = spec.kms?.endpoint;
  const blind = nodes.filter((node) => endpoint !== undefined && !canSee(node, endpoint)).map(({ name }) => name);
  if (blind.length > 0) {
    const message = `the API server on ${blind.join(', ')} cannot see ${endpoint}, because no volume of its pod holds that path`;
    return { reason: 'KmsPluginMissing', message };
  }
  if (withoutKmsPlugin.length === 0) return undefined;
  return {
    reason: 'KmsPluginMissing',
    message: `no KMS plugin listens at ${spec.kms?.endpoint} on ${withoutKmsPlugin.join(', ')}`,
    subject: { node: withoutKmsPlugin[0] },
  };
}

/** An abstract socket needs only the host's network. A socket file must be in use already, or inside a mount. */
function canSee({ keys: { value } }: KeyNode, endpoint: string): boolean {
  if (endpoint.startsWith('unix:///@')) return true;
  if (ciphersOf(value.layout).some((cipher) => cipher.provider === 'kms' && cipher.endpoint === endpoint)) return true;
  const folder = (url: string): string => `${URL.parse(url)?.pathname}/`.replaceAll(/\/+/g, '/');
  return value.flags.mounts.some((mount) => folder(endpoint).startsWith(folder(`unix:///${mount}`)));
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
