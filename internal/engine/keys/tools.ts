import { hash } from 'node:crypto';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { readExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';
import {
  layoutDigest,
  readLayout,
  readMachineConfig,
  renderLayout,
  renderStage,
} from '../../../pkg/machineconfig/index.ts';
import {
  createEncryptionKey,
  createServiceAccountKey,
  type EncryptionKey,
  keyAlgorithm,
  keyTypeOf,
  type ServiceAccountKey,
} from '../../../pkg/pki/index.ts';
import { TALOS_KEY_NAME } from '../../rotation/keys/key-name.ts';
import type { ConfigKeys } from '../../rotation/keys/observation.ts';
import { issuerUrlsOf, serverFlagsOf } from '../../rotation/keys/server-flags.ts';

/** The random and the costly parts of a key rotation. The simulator makes them repeatable and caches them. */
export interface KeyTools {
  newKey(): EncryptionKey;
  newSigner(old: ServiceAccountKey): Promise<ServiceAccountKey>;
  readConfig(text: string, where: string): ConfigKeys;
  readonly renderLayout: typeof renderLayout;
  readonly renderStage: typeof renderStage;
}

/** The real functions that generate, read and render keys. The simulator replaces them. */
export const KEY_TOOLS: KeyTools = {
  newKey: () => createEncryptionKey('secretbox', TALOS_KEY_NAME),
  newSigner: successorOf,
  readConfig: configKeysOf,
  renderLayout,
  renderStage,
};

/** Tools that take the new keys from a source bundle, if there is one. */
export function toolsFor(source: SecretsBundle | undefined, tools: KeyTools = KEY_TOOLS): KeyTools {
  if (source === undefined) return tools;
  const secret = source.secretboxEncryptionSecret;
  return {
    ...tools,
    newKey: () => ({ ...tools.newKey(), ...(secret && { secret }) }),
    newSigner: async () => source.serviceAccount,
  };
}

/** Generates a service-account key with the old key's algorithm, because an external verifier may support no other. */
function successorOf({ privateKey }: ServiceAccountKey): Promise<ServiceAccountKey> {
  return createServiceAccountKey({ algorithm: keyTypeOf(keyAlgorithm(privateKey))?.serviceAccount ?? 'rsa-4096' });
}

function configKeysOf(text: string, where: string): ConfigKeys {
  const layout = readLayout(text, where);
  const { serviceAccount, endpoint } = readMachineConfig(text, where);
  const args = readExtraArgs(text);
  return {
    layout,
    layoutDigest: layoutDigest(layout),
    serviceAccount,
    digest: hash('sha256', JSON.stringify([layoutDigest(layout), serviceAccount])),
    issuerUrls: issuerUrlsOf(args.apiServer, { issuerUrl: serviceAccount?.issuerUrl, endpoint }),
    flags: serverFlagsOf(args),
  };
}
