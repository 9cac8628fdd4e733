// The custom resources. They have their own entry point, so that commands on a directory do not build these schemas.
export * from './cluster.ts';
export * from './cluster-freshness.ts';
export * from './common.ts';
export * from './definitions.ts';
export * from './machine.ts';
export * from './operation.ts';
export * from './operation-conversion.ts';
export * from './pair.ts';
export * from './policy.ts';
export * from './policy-reasons.ts';
export * from './policy-spec.ts';
export * from './reasons.ts';
