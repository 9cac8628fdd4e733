import type { Assessment, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { type Completion, completionOf } from '../../operations/completion.ts';
import { earlierResponseWarning } from '../../operations/recovery/declaration.ts';
import { type SecretRow, secretRows } from '../../operations/report/secret-rows.ts';
import type { RotateCommand } from '../../operations/request.ts';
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
import { screenOf } from '../layout/screen.ts';
import { commandFor, type OpenedTarget } from '../open-target.ts';
import { duration } from '../progress/render.ts';
import { readerAdvice, warningsField } from '../readers.ts';
import { assessmentLines, closingAssessment, failureLines, nextLines } from '../status/findings.ts';
import { outcomeLines } from '../workloads-text.ts';
import { section } from './plan-text.ts';
import { staleCopiesFor } from './stale.ts';
import { followUpLines } from './suggest.ts';
import { summaryScreen } from './summary-screen.ts';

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

/** Builds the summary of a completed rotation: the result for each secret, and what the user still has to do. */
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
  const screen = verbose ? undefined : screenOf(invocation.output.people, 1);
  const isBrief =
    screen !== undefined || (evidence !== undefined && operation.spec.rotation?.compromised === true && !verbose);
  const { staleCopies, lines } = await staleCopiesFor(isBrief ? 'brief' : 'summary', invocation, cluster, operation);
  const source = await sourceOutcome(cluster.store, operation);
  const keys = operation.status.keyRotation;
  const left = (await readStepsAfterwards(cluster.store, operation)).filter(
    ({ isOptional }) => !(screen && isOptional),
  );
  // Findings, workloads and what leaked have sections of their own.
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
  const verdict = verdictLine(completion, verbose);
  const limits = evidence ? limitLines(operation, evidence, assessment) : [message];
  const access = lost ? [lost.step] : steps(({ restoresAccess }) => restoresAccess === true);
  const workloads = outcomeLines(outcomes, staleWorkloadsOf(operation));
  const failures = failureLines(invocation, assessment).map((line) => `Warning: ${line}`);
  const findings = assessmentLines(invocation, cluster, {
    findings: assessment.findings.filter(({ kind }) => kind !== 'WorkloadFailing'),
  });
  const next = nextLines(invocation, cluster, assessment);
  if (screen !== undefined) {
    const text = summaryScreen(
      {
        ...{ operation, evidence, verdict, access, failures, workloads, reportCommand },
        results: screenResults(secrets),
        warnings: [...findings, ...custody, ...limits],
        steps: [...readers.steps, ...next, ...steps((step) => !(step.isGeneral || step.restoresAccess)), ...lines],
        cautions: steps(({ isGeneral }) => isGeneral === true),
      },
      screen,
    );
    return { value, text };
  }
  return {
    value,
    text: [
      verdict,
      ...resultLines(secrets, isBrief),
      ...access,
      ...custody,
      ...readers.steps,
      ...limits,
      ...(isBrief ? [] : detailLines(operation, completion, evidence, verbose)),
      ...failures,
      ...workloads,
      ...(keys ? keyWarnings(keys) : []),
      ...(evidence && accessChanges ? afterLeakLines(evidence, verbose) : []),
      ...section('Only you can change:', leftToUser),
      ...(isBrief ? [] : lines),
      ...section('Next steps:', [
        ...steps(({ restoresAccess }) => !restoresAccess),
        ...(isBrief ? [...lines, `Read the full evidence: ${reportCommand}`] : []),
      ]),
      ...(findings.length > 0 ? ['', ...findings, ...next.map((line) => `Next: ${line}`)] : []),
    ].join('\n'),
  };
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

function verdictLine({ name, uid, tookMs }: Completion, verbose: boolean): string {
  return `rotated: operation ${name}${verbose ? ` (uid ${uid})` : ''}${tookMs === undefined ? '' : `, ${duration(tookMs)}`}`;
}

/**
 * One result row for each secret. If the cluster refused most of the old secrets, a brief summary merges those into one
 * row with their count.
 */
function resultLines(secrets: readonly SecretRow[], isBrief: boolean): string[] {
  const row = (name: string, result: SecretRow['result']): string => `  ${name.padEnd(23)}${RESULTS[result]}`;
  const refused = secrets.filter(({ result }) => result === 'refused');
  const counted = isBrief && refused.length > secrets.length / 2 ? refused : [];
  return [
    ...(counted.length > 0 ? [row(`${counted.length} of ${secrets.length} secrets`, 'refused')] : []),
    ...secrets.filter((each) => !counted.includes(each)).map(({ target, result }) => row(target, result)),
  ];
}

/** The result rows for a terminal, where the secrets that were not rotated share one line. */
function screenResults(secrets: readonly SecretRow[]): string[] {
  const rotated = secrets.filter(({ result }) => result !== 'not rotated');
  const others = secrets.filter((each) => !rotated.includes(each)).map(({ target }) => target);
  return [
    ...resultLines(rotated, rotated.length > 3),
    ...(others.length > 0 ? [`  not rotated: ${others.join(', ')}`] : []),
  ];
}

/** The indirect checks, fingerprints and key details. A brief summary omits them, because the report has them. */
function detailLines(
  { spec, status: { caRotation, keyRotation } }: TalosOperation,
  completion: Completion,
  evidence: Evidence | undefined,
  verbose: boolean,
): string[] {
  const indirect = indirectChecks(evidence?.probes);
  return [
    ...(indirect === undefined ? [] : [indirect]),
    ...fingerprintLines(completion, verbose),
    ...(keyRotation ? keyFacts(keyRotation).map(([label, value]) => `  ${label.padEnd(12)}${value}`) : []),
    ...(caRotation.rootCaBundle && !spec.rotation?.compromised
      ? ['A pod that loaded both CAs during the rotation may trust the old one until it next starts.']
      : []),
  ];
}

/** Caveats to the result table: incomplete checks, failed apid restarts, and the nodes that were left out. */
function limitLines(operation: TalosOperation, { probes }: Evidence, { next }: Assessment): string[] {
  const leftOut = leftOutNote(operation);
  return [
    unverifiedChecks(probes),
    apidFailures(operation.status.caRotation.apidRestarts),
    leftOut !== undefined && next?.intent?.kind !== 'rejoin' && leftOut,
  ].filter((line) => typeof line === 'string');
}

function fingerprintLines({ certificates, machines }: Completion, verbose: boolean): string[] {
  const trusted = (verbose && certificates.length > 0 ? machines : []).map(({ machine, fingerprints }) => {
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
