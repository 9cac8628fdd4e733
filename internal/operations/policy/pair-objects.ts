import type { z } from 'zod';
import { PairReport, POLICY_LABEL, SeedBundle } from '../../../api/v1alpha1/resources/index.ts';
import type { ConfigMapObject, KubeClient } from '../../../pkg/kube/index.ts';
import { CONFIG_MAP, type ObjectName, objectsOf, selectorOf } from '../../store/kubernetes/objects.ts';
import { OperationError } from '../error.ts';

const SEED_KEY = 'seed-bundle.json';
const REPORT_KEY = 'report.json';

/** The seed bundles and status reports that the two clusters of a pair have published. */
export interface PairObjects {
  /** The seed bundles, sorted by key revision. */
  readonly seeds: readonly SeedBundle[];
  readonly reports: readonly PairReport[];
}

/** A ConfigMap with nothing that ties it to one cluster or namespace. It has no owner, so it outlives the policy. */
export type PairConfigMap = {
  readonly apiVersion: 'v1';
  readonly kind: 'ConfigMap';
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
  readonly immutable?: true;
  readonly data: Readonly<Record<string, string>>;
};

function configMap(policy: string, suffix: string, data: PairConfigMap['data']): PairConfigMap {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: `${policy}-${suffix}`, labels: { [POLICY_LABEL]: policy } },
    data,
  };
}

export function seedConfigMap(policy: string, seed: SeedBundle): PairConfigMap {
  return { ...configMap(policy, `seed-${seed.revision}`, { [SEED_KEY]: JSON.stringify(seed) }), immutable: true };
}

export function reportConfigMap(policy: string, report: PairReport): PairConfigMap {
  return configMap(policy, `report-${report.member}`, { [REPORT_KEY]: JSON.stringify(report) });
}

/** Parses the seed bundles and reports in these ConfigMaps. Errors: `usage`, naming the ConfigMap and the field. */
export function parsePairObjects(
  maps: readonly { readonly metadata: { readonly name: string }; readonly data?: PairConfigMap['data'] | undefined }[],
): PairObjects {
  const all = <T>(key: string, schema: z.ZodType<T>): T[] =>
    maps.flatMap(({ metadata, data }) => (data?.[key] === undefined ? [] : [parse(data[key], schema, metadata.name)]));
  const seeds = all(SEED_KEY, SeedBundle).sort((a, b) => a.revision - b.revision);
  const twice = seeds.find(({ revision }, index) => revision === seeds[index + 1]?.revision);
  if (twice !== undefined)
    throw new OperationError('usage', `there are two seed bundles for revision ${twice.revision}`);
  return { seeds, reports: all(REPORT_KEY, PairReport) };
}

function parse<T>(text: string, schema: z.ZodType<T>, name: string): T {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new OperationError('usage', `ConfigMap ${name} does not hold valid JSON`);
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new OperationError('usage', `ConfigMap ${name}: ${issue?.path.join('.')}: ${issue?.message}`);
}

/** The seed bundles and reports of a policy. */
export async function readPairObjects(client: KubeClient, { namespace, name }: ObjectName): Promise<PairObjects> {
  return parsePairObjects(
    await objectsOf<ConfigMapObject>(client, CONFIG_MAP, namespace).list(selectorOf({ [POLICY_LABEL]: name })),
  );
}

/** Stores a seed bundle in an immutable ConfigMap. Fails with `already-exists` if that key revision has one. */
export async function createSeedBundle(client: KubeClient, policy: ObjectName, seed: SeedBundle): Promise<void> {
  const object = seedConfigMap(policy.name, seed);
  await objectsOf(client, CONFIG_MAP, policy.namespace).create(object.metadata.name, object);
}

/** Stores a pair member's report if it is newer than the stored one. Returns whether it was stored. */
export async function writeReport(client: KubeClient, policy: ObjectName, report: PairReport): Promise<boolean> {
  const maps = objectsOf<ConfigMapObject>(client, CONFIG_MAP, policy.namespace);
  const object = reportConfigMap(policy.name, report);
  const present = await maps.get(object.metadata.name);
  const [stored] = present === undefined ? [] : parsePairObjects([present]).reports;
  if (stored !== undefined && Date.parse(stored.changedAt) >= Date.parse(report.changedAt)) return false;
  await (present === undefined ? maps.create(object.metadata.name, object) : maps.patch(present, object));
  return true;
}
