export { decidePolicy } from './decide.ts';
export { startableKinds } from './due.ts';
export { leaksForSeed, pairLeaks, unpublishedLeaks } from './leaks.ts';
export type {
  ObservedCluster,
  ObservedSeed,
  PolicyAction,
  PolicyDecision,
  PolicyObservation,
  RunTarget,
} from './model.ts';
export { mayStart } from './readiness.ts';
export { derivedRevision, isUsedBy } from './revisions.ts';
export { ownTargets, type Yielded, yieldedBy } from './rivals.ts';
export { runAnnotations } from './track.ts';
export { policyProblems } from './validate.ts';
