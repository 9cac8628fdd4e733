/** An RBAC permission in the namespace of the request. */
export interface Right {
  readonly verb: 'get' | 'list' | 'watch' | 'create' | 'patch' | 'delete' | 'acknowledge' | 'approve';
  /** Defaults to `talosoperations`. */
  readonly resource?: 'talosoperations' | 'talosclusters' | 'rotationpolicies';
}

/** The RBAC permission for each API method beyond viewing. The handlers and `GetPermissions` both use this table. */
export const RIGHTS = {
  PlanOperation: { verb: 'create' },
  CreateOperation: { verb: 'create' },
  PauseOperation: { verb: 'patch' },
  ContinueOperation: { verb: 'patch' },
  DeleteOperation: { verb: 'delete' },
  AcknowledgeCredentials: { verb: 'acknowledge' },
  ApproveKeyRevision: { verb: 'approve', resource: 'rotationpolicies' },
} as const satisfies Record<string, Right>;
