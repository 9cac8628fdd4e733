export {
  type Census,
  type CensusGroup,
  type CensusOptions,
  countEntries,
  directoriesOf,
  isUnder,
  type ObjectCount,
  type Storage,
  type StoredKey,
  storedKeyOf,
  takeCensus,
} from './census.ts';
export { keyThatOpens, reencrypt } from './ciphertext.ts';
export { connectEtcd, type EtcdClient, type EtcdOptions } from './client.ts';
export { type EtcdEntry, EtcdError, REGISTRY } from './entry.ts';
export { findRemnants, type Remnants } from './remnants.ts';
export { readHistory, readSnapshot, verifySnapshot } from './snapshot.ts';
