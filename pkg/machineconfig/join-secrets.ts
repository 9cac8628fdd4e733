import { isScalar, type Scalar, type YAMLMap } from 'yaml';
import { clusterIdentity, type JoinSecrets, Secret } from '../pki/index.ts';
import { type Access, accessOf } from './access.ts';
import { MachineConfigError } from './error.ts';
import { clusterOf, machineOf } from './role.ts';
import { applyEdits } from './yaml/edits.ts';
import { isNull, pairOf } from './yaml/nodes.ts';
import { documentOf } from './yaml/parse.ts';

const IDENTITY_KIND = 'DiscoveryIdentityConfig';

type Part = 'talosToken' | 'bootstrapToken' | 'id' | 'secret';

const PARTS: readonly Part[] = ['talosToken', 'bootstrapToken', 'id', 'secret'];

interface Home {
  readonly map: YAMLMap | undefined;
  readonly key: string;
  readonly path: string;
}

/**
 * Reads the join secrets in a config. Omits missing values, and an identity that lacks its ID or its secret.
 *
 * @throws {MachineConfigError} for text that is not a machine config, or a value that is a YAML alias.
 */
export function readJoinSecrets(config: string, where?: string): JoinSecrets {
  return joinSecretsIn(accessOf(config, where));
}

/** {@link readJoinSecrets} for a parsed config. */
export function joinSecretsIn(access: Access): JoinSecrets {
  const [talos, bootstrap, id, secret] = PARTS.map((part) => textOf(access, part));
  return {
    ...(talos !== undefined && { talosToken: Secret.of('token', talos) }),
    ...(bootstrap !== undefined && { bootstrapToken: Secret.of('token', bootstrap) }),
    ...(id !== undefined && secret !== undefined && { clusterIdentity: clusterIdentity(id, secret) }),
  };
}

/**
 * Replaces the values that `secrets` has and keeps every other byte. A secret that the config lacks is not added.
 * Idempotent, and independent of the other renderers.
 *
 * @throws {MachineConfigError} as {@link readJoinSecrets} does; `missing-value` for half an identity.
 */
export function renderJoinSecrets(config: string, secrets: JoinSecrets, where?: string): string {
  const access = accessOf(config, where);
  const { talosToken, bootstrapToken, clusterIdentity: identity } = secrets;
  if (identity !== undefined) refuseHalfIdentity(access);
  const wanted = { talosToken, bootstrapToken, id: identity?.id, secret: identity?.secret };
  const changes = PARTS.flatMap((part) => {
    const [text, present, scalar] = [wanted[part]?.expose(), textOf(access, part), scalarOf(access, part)];
    return text === undefined || present === undefined || scalar === undefined || text === present
      ? []
      : [{ part, text, edits: access.changes.setScalar(scalar, text) }];
  });
  if (changes.length === 0) return config;
  const rendered = applyEdits(
    config,
    changes.flatMap(({ edits }) => edits),
  );
  const written = accessOf(rendered, where);
  const wrong = changes.find(({ part, text }) => textOf(written, part) !== text);
  if (wrong === undefined) return rendered;
  const field = homeOf(access, wrong.part).path;
  throw new MachineConfigError('bad-value', 'cannot be replaced in place; write it on one line', { where, field });
}

function refuseHalfIdentity(access: Access): void {
  const [missing, other] = (['id', 'secret'] as const).filter((part) => textOf(access, part) === undefined);
  if (missing === undefined || other !== undefined) return;
  throw new MachineConfigError('missing-value', 'the cluster identity needs both an ID and a secret', {
    where: access.config.where,
    field: homeOf(access, missing).path,
  });
}

function textOf(access: Access, part: Part): string | undefined {
  return String(scalarOf(access, part)?.value ?? '') || undefined;
}

function scalarOf(access: Access, part: Part): Scalar.Parsed | undefined {
  const { map, key, path } = homeOf(access, part);
  return map && access.fields.scalar(map, key, path);
}

function homeOf(access: Access, part: Part): Home {
  const cluster = clusterOf(access);
  if (part === 'talosToken') return { map: machineOf(access), key: 'token', path: 'machine.token' };
  if (part === 'bootstrapToken') return { map: cluster, key: 'token', path: 'cluster.token' };
  const document = documentOf(access.config, IDENTITY_KIND);
  // Use `cluster.id` and `cluster.secret` if either has a value: Talos prefers them to DiscoveryIdentityConfig.
  if (document === undefined || (cluster && (hasValue(cluster, 'id') || hasValue(cluster, 'secret')))) {
    return { map: cluster, key: part, path: `cluster.${part}` };
  }
  const key = part === 'id' ? 'clusterID' : 'clusterSecret';
  return { map: document.map, key, path: `${IDENTITY_KIND}.${key}` };
}

function hasValue(map: YAMLMap, key: string): boolean {
  const node = pairOf(map, key)?.value ?? null;
  return !isNull(node) && !(isScalar(node) && node.value === '');
}
