import {
  type Census,
  type CensusGroup,
  directoriesOf,
  isUnder,
  type ObjectCount,
  type StoredKey,
} from '../../pkg/etcd/index.ts';

/** Counts the objects of any resource that are encrypted with `key`. */
export function objectsUnder({ groups }: Census, key: StoredKey): ObjectCount {
  return sum(groups.filter((group) => isUnder(group, key)));
}

/** Counts the objects of `resources` that are unencrypted, or encrypted with a key other than `key`. */
export function objectsNotUnder(
  { groups }: Census,
  key: StoredKey,
  resources: readonly Parameters<typeof directoriesOf>[0][],
): ObjectCount {
  const directories = new Set(resources.flatMap(directoriesOf));
  return sum(groups.filter((group) => directories.has(group.directory) && !isUnder(group, key)));
}

function sum(groups: readonly CensusGroup[]): ObjectCount {
  return {
    count: groups.reduce((total, group) => total + group.count, 0),
    examples: groups.flatMap(({ examples }) => examples),
  };
}
