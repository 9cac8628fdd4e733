import { isCaTarget } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import { evidenceOf } from '../../engine/report/evidence.ts';
import { type Evidence, readEvidence } from '../../store/evidence.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { findOperation } from '../operations.ts';
import { caveatsOf } from './caveats.ts';
import { type ReportHeader, reportOf } from './content.ts';
import { reportHtml } from './html.ts';
import { type ReportFiles, signReport } from './signature.ts';

export interface ReportRequest extends Pick<ReportHeader, 'cluster' | 'ichorVersion'> {
  /** The operation to report on. Defaults to the active one, or else the newest. */
  readonly name: string | undefined;
}

/** Builds and signs the report of a completed operation. Contacts no node. Errors: `not-found`, `refused`. */
export async function createReport(
  { store, clock }: Omit<ClusterContext, 'view'>,
  { name, ...header }: ReportRequest,
): Promise<ReportFiles> {
  const evidence = await evidenceFor(store, name);
  const target = evidence.replaced.map((each) => each.target).find(isCaTarget) ?? 'talos';
  const ca = caOf((await store.readState()).bundle, target);
  const now = clock.now();
  const signedBy = { target, fingerprint: ca.certificate.fingerprint };
  const { entries, torn } = await store.readAudit();
  const unread = `Unreadable lines in audit.jsonl: ${torn}. Actions in the web UI and API may be missing.`;
  const facts = { ...evidence, gaps: [...evidence.gaps, ...(torn > 0 ? [unread] : [])] };
  const report = reportOf({ ...header, generatedAt: new Date(now).toISOString(), signedBy }, facts, entries);
  return signReport({ report, page: reportHtml(report, caveatsOf(facts)) }, ca, now);
}

async function evidenceFor(store: ClusterStore, asked: string | undefined): Promise<Evidence> {
  const name = asked ?? (await findOperation(store, undefined)).metadata.name;
  const stored = await readEvidence(store, name);
  if (stored !== undefined && (await store.readOperation(name)) === undefined) return stored;
  const operation = await findOperation(store, name);
  const { stage, completedAt, message } = operation.status;
  if (completedAt === undefined) {
    throw new OperationError(
      'refused',
      `operation ${name} is in stage ${stage}`,
      'The report is available once it completes.',
    );
  }
  // Also match by completion time: an operation that was restored from a backup keeps that, but gets a new uid.
  if (stored?.uid === operation.metadata.uid || stored?.completedAt === completedAt) return stored;
  // Fall back to the operation's status, because earlier releases stored no verification results.
  const gap = `No evidence was stored for this operation, so this report shows only its status: ${message}`;
  return { ...evidenceOf({ operation, now: Date.parse(completedAt), machines: [] }), gaps: [gap] };
}
