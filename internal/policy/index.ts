export { decidePolicy } from './decide.ts';
export type {
  ObservedCluster,
  ObservedSeed,
  PolicyAction,
  PolicyDecision,
  PolicyObservation,
  RunTarget,
} from './model.ts';
export { derivedRevision } from './pair.ts';
export { runAnnotations } from './track.ts';
