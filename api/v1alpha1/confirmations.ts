/** On a TalosOperation: the user who acknowledged its hand-off. The chart's admission policies verify the name. */
export const ACKNOWLEDGED_BY_ANNOTATION = 'ichor.maesh.dev/acknowledged-by';

/** On a TalosOperation or a RotationPolicy: the user who approved its key. Admission policies verify the name. */
export const APPROVED_BY_ANNOTATION = 'ichor.maesh.dev/approved-by';

/**
 * On an operation that rotates a pair's key: a sentence on how the new key was approved. Only the controller sets it.
 */
export const APPROVAL_ANNOTATION = 'ichor.maesh.dev/approval';

/** Label on the operations, seed bundles and reports of a policy, and an annotation on its operations. Its value is the policy's name. */
export const POLICY_LABEL = 'ichor.maesh.dev/policy';

/** Set on the policy of a pair's Active to rotate the shared key now. Its value is the next key revision number. */
export const REQUEST_ANNOTATION = 'ichor.maesh.dev/request-revision';
