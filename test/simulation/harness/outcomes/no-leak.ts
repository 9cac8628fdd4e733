import { CA_TARGETS, type OperationStatus } from '../../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../../pkg/bundle/index.ts';
import type { Check } from './scene.ts';

/** Matches the fields that hold one of the nine secrets, in both the legacy and the multi-document config format. */
const SECRET_FIELD = /^[ -]*(?:key|secret|clusterSecret|token|\w+EncryptionSecret): ["']?([\w+/=.]{16,})/gm;
const PRIVATE_KEY = /-----BEGIN [\w ]*PRIVATE KEY-----[^-]+/g;

/**
 * The length of the fragments of a secret to search the output for. A shorter fragment may be a header that all keys of
 * one type share, or may appear by chance.
 */
const PIECE = 32;

/** Checks that no part of an old or new secret appears in a status, the audit log or the store's `evidence-*` files. */
export function noLeak(): Check {
  const configs = new Set<string>();
  const statuses = new Set<OperationStatus>();
  return {
    property: 'O2 no secret is printed',
    check({ world, latest }) {
      for (const { config } of world.machines()) configs.add(config);
      statuses.add(latest.status);
      return undefined;
    },
    end({ store, world }) {
      const said = [...statuses].map(({ message, remedies, conditions }) => [message, remedies, conditions]);
      const evidence = [...store.texts].filter(([name]) => name.startsWith('evidence-'));
      const text = JSON.stringify([said, [...store.operations.values()], store.audit, evidence]);
      if (text.includes('PRIVATE KEY')) return 'a private key appears in the output';
      const secrets = new Set([
        ...[world.bundle, store.document.bundle].flatMap(secretsOfBundle),
        ...CA_TARGETS.flatMap((target) => [0, 1].map((each) => world.mint.ca(target, each).key.expose())),
        ...[...configs].flatMap(secretsOfConfig),
      ]);
      const leaked = [...secrets].flatMap(piecesOf).find((piece) => text.includes(piece));
      return leaked && `the output contains a secret that starts with ${leaked.slice(0, 6)}`;
    },
  };
}

function secretsOfBundle(bundle: SecretsBundle): string[] {
  const { trustdToken, bootstrapToken, clusterSecret, secretboxEncryptionSecret, serviceAccount } = bundle;
  const secrets = [trustdToken, bootstrapToken, clusterSecret, secretboxEncryptionSecret, serviceAccount.privateKey];
  return secrets.flatMap((secret) => secret?.expose() ?? []);
}

function secretsOfConfig(config: string): string[] {
  const fields = [...config.matchAll(SECRET_FIELD)].map(([, value = '']) => value);
  return [...fields, ...(config.match(PRIVATE_KEY) ?? [])];
}

/** The forms in which a secret could appear. The ID of a token, before its dot, is public. */
function piecesOf(secret: string): string[] {
  const pem = secret.startsWith('LS0tLS1') ? atob(secret) : secret;
  if (!pem.startsWith('-----')) return [secret.split('.').at(-1) ?? secret, btoa(secret)];
  const rows = pem.split('\n').map((line) => line.trim());
  const body = rows.filter((line) => line.length >= PIECE && !line.startsWith('-----'));
  const encoded = btoa(pem);
  const middle = Math.floor(encoded.length / 2);
  const pieces = [body[0], body.at(-1)].flatMap((line) => line?.slice(-PIECE) ?? []);
  return [...pieces, encoded.slice(middle, middle + PIECE)];
}
