import type { Assessment, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { type Completion, completionOf } from '../../operations/completion.ts';
import { earlierResponseWarning } from '../../operations/recovery/declaration.ts';
import { headlineOf } from '../../operations/report/headline.ts';
import { type SecretRow, secretRows } from '../../operations/report/secret-rows.ts';
import type { RotateCommand } from '../../operations/request.ts';
import { COPIES_ELSEWHERE } from '../../operations/stale/stale-copies.ts';
import { apidFailures } from '../../rotation/ca/stages/apid-restarted.ts';
import { NOT_ROTATED } from '../../rotation/keys/plan.ts';
import { leftOutNote } from '../../rotation/membership/exclusions.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { OwnerStep } from '../../rotation/owner-steps/step.ts';
import { indirectChecks, unverifiedChecks } from '../../rotation/refusals.ts';
import { staleWorkloadsOf } from '../../rotation/workloads/listed.ts';
import { type Evidence, readEvidence } from '../../store/evidence.ts';
import { readStepsAfterwards, sourceOutcome } from '../../store/owner-steps.ts';
import { afterLeakLines } from '../clients/text.ts';
import type { Invocation } from '../command.ts';
import { keyFacts, keyWarnings } from '../keys/text.ts';
import { commandFor, type OpenedTarget } from '../open-target.ts';
import { duration } from '../progress/render.ts';
import { readerAdvice, warningsField } from '../readers.ts';
import { assessmentLines, closingAssessment, failureLines, nextLines } from '../status/findings.ts';
import { outcomeText } from '../workloads-text.ts';
import { section } from './plan-text.ts';
import { staleCopiesFor } from './stale.ts';
import { followUpLines } from './suggest.ts';

/** A result as data for `-o json` and `-o yaml`, and as text. */
export interface Shown {
  readonly value: object;
  readonly text: string;
}

interface Completed {
  readonly command: RotateCommand;
  readonly operation: TalosOperation;
  /** The last observation of the cluster. Absent if a controller ran the operation. */
  readonly observation: Observation | undefined;
}

const RESULTS: Readonly<Record<SecretRow['result'], string>> = {
  refused: 'replaced; the old value is refused',
  indirect: 'replaced; verified from what the nodes report',
  accepted: 'replaced; a node that was left out STILL ACCEPTS the old value',
  'not verified': 'replaced; the old value could not be tried everywhere',
  rewritten: 'objects rewritten; Ichor did not change the key. With a KMS, only you can rotate it, in the KMS',
  'not rotated': 'not rotated',
};

/** Builds the summary of a completed rotation: the result, the warnings, and last what the owner must do, most urgent first. */
export async function summaryOf(
  invocation: Invocation,
  opened: OpenedTarget,
  { command, operation: completed, observation }: Completed,
): Promise<Shown> {
  const lost = opened.kind === 'controller' ? await opened.lostAccess() : undefined;
  const cluster = { ...opened, ...(lost && { selection: lost.selection }) };
  const { assessment, operation, outcomes } = await assessed(invocation, cluster, completed);
  const completion = completionOf(operation, observation);
  const { name, message } = completion;
  const evidence = await readEvidence(cluster.store, name);
  const secrets = evidence ? secretRows(evidence) : [];
  const { leftToUser = [], oldCredentialUse, accessChanges } = evidence ?? {};
  const { verbose } = invocation.output;
  const { staleCopies, lines: stale } = await staleCopiesFor('summary', invocation, cluster, operation);
  const source = await sourceOutcome(cluster.store, operation);
  const keys = operation.status.keyRotation;
  const left = (await readStepsAfterwards(cluster.store, operation)).filter(({ isGeneral }) => verbose || !isGeneral);
  // Findings, workloads and what leaked are printed from the current assessment and the evidence.
  const steps = (isWanted: (step: OwnerStep) => boolean): string[] =>
    followUpLines(
      invocation,
      cluster,
      left.filter((step) => !(step.isFinding || step.workloads || step.topic === 'leak') && isWanted(step)),
    );
  const reportCommand = `${commandFor(invocation, cluster, 'operation report --format html')} > report.html`;
  const readers = await readerAdvice(invocation, cluster, operation.spec);
  const custody = [...readers.warnings, ...earlierResponseWarning(operation)];
  const value = {
    ...{ ...completion, ...assessment, secrets, leftToUser, staleCopies, source },
    ...warningsField(...custody, ...readers.steps),
    ...(accessChanges && { oldCredentialUse, accessChanges }),
    ...(command === 'rotate-key' && { notRotated: NOT_ROTATED }),
  };
  const workloads = outcomeText(outcomes, staleWorkloadsOf(operation));
  const findings = assessmentLines(invocation, cluster, {
    findings: assessment.findings.filter(({ kind }) => kind !== 'WorkloadFailing'),
  });
  const text = [
    '',
    verdictLine(secrets),
    operationLine(completion, verbose),
    ...resultLines(secrets, verbose),
    ...(verbose ? detailLines(operation, completion) : []),
    ...(evidence ? limitLines(operation, evidence, assessment) : [message]),
    ...workloads.facts,
    ...(evidence ? afterLeakLines(evidence, verbose) : []),
    ...(verbose || accessChanges ? [`Full evidence: ${reportCommand}`] : []),
    ...section('Only you can change:', leftToUser),
    ...paragraph([...findings, ...(keys ? keyWarnings(keys) : []), ...custody]),
    ...section('Next steps:', [
      ...(lost ? [lost.step] : []),
      ...steps(({ restoresAccess }) => restoresAccess === true),
      ...failureLines(invocation, assessment),
      ...nextLines(invocation, cluster, assessment).map((text) => text.replaceAll('\n', '\n    ')),
      ...workloads.steps,
      ...readers.steps,
      ...stale,
      ...steps(({ restoresAccess }) => !restoresAccess),
      ...(verbose ? [`Now stale: ${COPIES_ELSEWHERE.what}. ${COPIES_ELSEWHERE.refresh}`] : []),
    ]),
  ];
  return { value, text: text.join('\n') };
}

function paragraph(lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', ...lines];
}

/** Assesses the cluster, which adds outcomes to the operation if it concerned any workload. */
async function assessed(
  invocation: Invocation,
  cluster: OpenedTarget,
  completed: TalosOperation,
): Promise<{ assessment: Assessment; operation: TalosOperation; outcomes: Assessment['workloads'] }> {
  const { name } = completed.metadata;
  const assessment = await closingAssessment(invocation, cluster);
  const operation = (await cluster.store.readOperation(name).catch(() => undefined)) ?? completed;
  const hasOutcomes = assessment.workloads?.items.some((each) => each.operation === name);
  return { assessment, operation, outcomes: hasOutcomes ? assessment.workloads : undefined };
}

function verdictLine(secrets: readonly SecretRow[]): string {
  if (secrets.length === 0) return 'The rotation is complete.';
  const isOpen = secrets.some(({ result }) => result === 'accepted');
  return `${headlineOf(secrets)}${isOpen ? ', but an old value still works' : ''}.`;
}

function operationLine({ name, uid, tookMs }: Completion, verbose: boolean): string {
  return `Operation ${name}${verbose ? ` (uid ${uid})` : ''} completed${tookMs === undefined ? '' : ` in ${duration(tookMs)}`}.`;
}

/** What became of the old values. Each secret has a row if `verbose`, or if any result needs the owner's attention. */
function resultLines(secrets: readonly SecretRow[], verbose: boolean): string[] {
  const row = ({ target, result }: SecretRow): string => `  ${target.padEnd(23)}${RESULTS[result]}`;
  if (verbose) return secrets.map(row);
  const {
    refused = [],
    indirect = [],
    'not rotated': kept = [],
    ...open
  } = Object.groupBy(secrets, ({ result }) => result);
  const names = (rows: readonly SecretRow[]): string => rows.map(({ target }) => target).join(', ');
  const notRotated = kept.length > 0 ? [`Not rotated: ${names(kept)}.`] : [];
  if (Object.keys(open).length > 0 || refused.length === 0)
    return [...secrets.filter((each) => !kept.includes(each)).map(row), ...notRotated];
  const orReported = indirect.length > 0 ? `, or reported gone by the nodes (${names(indirect)})` : '';
  return [`Every old value is refused${orReported}.`, ...notRotated];
}

/** The fingerprints and key details, which the report has too. */
function detailLines({ spec, status: { caRotation, keyRotation } }: TalosOperation, completion: Completion): string[] {
  return [
    ...fingerprintLines(completion),
    ...(keyRotation ? keyFacts(keyRotation).map(([label, value]) => `  ${label.padEnd(12)}${value}`) : []),
    ...(caRotation.rootCaBundle && !spec.rotation?.compromised
      ? ['A pod that loaded both CAs during the rotation may trust the old one until it next starts.']
      : []),
  ];
}

/** Caveats to the result table: indirect and incomplete checks, failed apid restarts, and the nodes that were left out. */
function limitLines(operation: TalosOperation, { probes }: Evidence, { next }: Assessment): string[] {
  const leftOut = leftOutNote(operation);
  return [
    // The cluster identity has no port to probe, and the results say so.
    indirectChecks(probes.filter(({ target }) => target !== 'cluster-identity')),
    unverifiedChecks(probes),
    apidFailures(operation.status.caRotation.apidRestarts),
    leftOut !== undefined && next?.intent?.kind !== 'rejoin' && leftOut,
  ].filter((line) => typeof line === 'string');
}

function fingerprintLines({ certificates, machines }: Completion): string[] {
  const trusted = (certificates.length > 0 ? machines : []).map(({ machine, fingerprints }) => {
    const texts = Object.entries(fingerprints).map(
      ([target, found]) => `${target} ${found.map(shortFingerprint).join(' ')}`,
    );
    return `${machine}: ${texts.join(', ') || 'not affected'}`;
  });
  return [
    ...certificates.map((each) => `  ${each.name}: ${shortFingerprint(each.old)} -> ${shortFingerprint(each.new)}`),
    ...section('CAs that each node now trusts:', trusted),
  ];
}
