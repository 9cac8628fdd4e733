import type { Evidence } from '../../store/evidence.ts';
import type { AuditEntry } from '../../store/index.ts';
import { isUserAction } from '../audit.ts';
import { caveatsOf } from './caveats.ts';
import { type SecretRow, secretRows } from './secret-rows.ts';

/** The fields of an audit report that are set when it is generated, rather than recorded by the operation. */
export interface ReportHeader {
  /** The name of the directory, or `namespace/name` of the TalosCluster. */
  readonly cluster: string;
  readonly generatedAt: string;
  readonly ichorVersion: string;
  /** The CA that issued the signing certificate. */
  readonly signedBy: { readonly target: string; readonly fingerprint: string };
}

/** The content of an audit report. docs/reference/formats.md describes the fields. */
export interface Report extends ReportHeader, Omit<Evidence, 'probes' | 'gaps' | 'leaked'> {
  readonly schemaVersion: 1;
  /** Absent in reports from before the join secrets could be rotated. */
  readonly secrets?: readonly SecretRow[];
  readonly rejected: readonly { readonly what: string; readonly response: string }[];
  readonly notVerified: readonly string[];
  readonly userActions: readonly Pick<AuditEntry, 'time' | 'message'>[];
}

/**
 * Builds the content of an audit report. An old credential is listed as rejected only if a direct test of it was
 * refused, and otherwise as not verified.
 */
export function reportOf(header: ReportHeader, evidence: Evidence, audit: readonly AuditEntry[]): Report {
  const { probes, gaps: _gaps, leaked: _leaked, ...facts } = evidence;
  return {
    schemaVersion: 1,
    ...header,
    ...facts,
    secrets: secretRows(evidence),
    rejected: probes
      .filter(({ outcome }) => outcome === 'refused')
      .map(({ what, message }) => ({ what, response: message })),
    notVerified: caveatsOf(evidence).map(({ text }) => text),
    userActions: audit
      .filter((entry) => isUserAction(entry) && entry.operation === facts.operation && entry.time >= facts.startedAt)
      .map(({ time, message }) => ({ time, message })),
  };
}
