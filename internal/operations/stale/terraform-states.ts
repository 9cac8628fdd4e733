import { parseStateJson, secretsInState } from '../../../pkg/bundle/terraform.ts';
import { fieldAt } from '../../../pkg/yaml/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readOrigin } from '../import/origin.ts';
import { secretsMatcher } from './secrets-matcher.ts';
import { collectFiles, withWorkTrees } from './stale-files.ts';

/** The addresses of the `talos_machine_secrets` resources whose secrets match. `undefined` if the text is no state. */
export function resourcesIn(text: string, path: string, matches: (text: string) => boolean): string[] | undefined {
  const state = parseStateJson(text, path);
  if (!Array.isArray(fieldAt(state, 'resources')) || fieldAt(state, 'version') === undefined) return undefined;
  return secretsInState(state).flatMap(({ resource, value }) =>
    resource && matches(JSON.stringify(value)) ? resource : [],
  );
}

/** The address of the cluster's secrets in Terraform, if the import recorded it or the states nearby agree on it. */
export async function terraformAddressOf(
  store: Pick<ClusterStore, 'readBundle' | 'readDocument'>,
  directory: string,
): Promise<string | undefined> {
  const origin = await readOrigin(directory);
  if (origin?.kind === 'terraform' && origin.resource !== undefined) return origin.resource;
  const matches = await secretsMatcher(store, (await store.readBundle()).bundle);
  const search = { roots: await withWorkTrees([directory]), skips: () => false };
  const [only, another] = new Set(
    (await collectFiles(search, (text, path) => resourcesIn(text, path, matches))).flat(),
  );
  return another === undefined ? only : undefined;
}
