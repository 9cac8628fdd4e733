/** Reasons that only the controller gives an operation, each with what it means and what to do. */
export const CONTROLLER_REASONS = {
  Superseded:
    'Another leak response started in place of this one, which will never run. Delete this operation. The status of the cluster lists any leaked secret that is still in use.',
  CompletionUnverified:
    'The operation is marked as completed, but the cluster has no evidence that it ran. It neither runs nor counts as a rotation. Restore the evidence Secret, delete the operation, or remove its `completed-at` annotation to run it.',
  RotationInterrupted:
    'An earlier rotation of other secrets is unfinished, and its operation is gone. Create an operation of that type with the same targets. This one starts after it.',
} as const;
