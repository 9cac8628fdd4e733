export {
  type Census,
  type CensusGroup,
  type CensusOptions,
  directoriesOf,
  isUnder,
  type ObjectCount,
  objectsNotUnder,
  objectsUnder,
  type Storage,
  type StoredKey,
  storedKeyOf,
  takeCensus,
} from './census.ts';
export { keyThatOpens } from './ciphertext.ts';
export { type EtcdEntry, EtcdError, REGISTRY } from './entry.ts';
export { type ReadEtcdOptions, readEtcd } from './range.ts';
export { readSnapshot, verifySnapshot } from './snapshot.ts';
