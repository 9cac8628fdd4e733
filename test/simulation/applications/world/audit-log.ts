/** The fields of an audit event that depend on the request. */
export interface Audited {
  readonly verb: string;
  readonly requestURI: string;
  readonly userAgent: string;
  readonly user: object;
  readonly sourceIPs: readonly string[];
  readonly annotations?: Readonly<Record<string, string>>;
  readonly auditID?: string;
  readonly responseStatus?: { readonly code: number };
}

export type AuditLog = ReturnType<typeof createAuditLog>;

/** The audit logs of the API servers. To keep them short, only a watch is logged at both its start and its end. */
export function createAuditLog(now: () => number) {
  const files = new Map<string, { at: number; bytes: Buffer }[]>();
  const log = {
    /** The time before which events have been rotated away. */
    since: 0,
    write(node: string, request: Audited, stage = 'ResponseComplete', receivedAt = now()): void {
      const event = {
        kind: 'Event',
        stage,
        ...request,
        requestReceivedTimestamp: new Date(receivedAt).toISOString(),
        stageTimestamp: new Date(now()).toISOString(),
      };
      if (!files.has(node)) files.set(node, []);
      files.get(node)?.push({ at: now(), bytes: Buffer.from(`${JSON.stringify(event)}\n`) });
    },
    read: (node: string): Buffer =>
      Buffer.concat((files.get(node) ?? []).filter(({ at }) => at >= log.since).map(({ bytes }) => bytes)),
  };
  return log;
}
